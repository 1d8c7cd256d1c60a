import { hashOfKey } from '../../platform/text/credentials.ts';
import type { AlarmsMessage } from '../../protocol/index.ts';

/** How the alarms of one resource fare on this worker. */
export interface AlarmsState {
  readonly resource: string;
  /** How many alarms have failed in their last try. */
  readonly failing: number;
  readonly failure: { readonly key: string; readonly error: string } | undefined;
  /** The alarm that has waited or run for the longest time since its try was due. */
  readonly late: { readonly key: string; readonly ms: number } | undefined;
}

/** The help text of each metric of the store. */
export const STORE_HELP = {
  alarms_total: 'Tries of alarms that have begun',
  alarm_failures_total: 'Tries of alarms that have failed, or could not begin',
  alarms_failing: 'Alarms whose last try has failed',
  alarm_delay_seconds: 'For how long the most overdue alarm has been waiting or running',
  slow_edits_total: 'Edits of documents that have outlasted editMs',
} as const;

/** The worker tells the nodes of a late alarm only if it is at least this late, ms. */
const WORTH_TELLING_MS = 10_000;

type Counter = Extract<keyof typeof STORE_HELP, `${string}_total`>;

/**
 * Collects the counters and the state of the alarms of a worker's store on PostgreSQL, for the worker's
 * metrics and heartbeats.
 */
export class StoreRecord {
  readonly #counts: Record<Counter, number> = {
    alarms_total: 0,
    alarm_failures_total: 0,
    slow_edits_total: 0,
  };
  readonly #alarms: (() => AlarmsState)[] = [];

  count(name: Counter): void {
    this.#counts[name]++;
  }

  watchAlarms(describe: () => AlarmsState): void {
    this.#alarms.push(describe);
  }

  metrics(): Record<keyof typeof STORE_HELP, number> {
    const states = this.#alarms.map((describe) => describe());
    return {
      ...this.#counts,
      alarms_failing: states.reduce((sum, { failing }) => sum + failing, 0),
      alarm_delay_seconds: Math.max(0, ...states.map(({ late }) => late?.ms ?? 0)) / 1_000,
    };
  }

  /** Returns what the next heartbeat says about alarms, or `null` if all is well. */
  message(): AlarmsMessage | null {
    const states = this.#alarms.map((describe) => describe());
    const failed = states.find(({ failure }) => failure !== undefined);
    const [latest] = states.toSorted((a, b) => (b.late?.ms ?? 0) - (a.late?.ms ?? 0));
    const nameOf = (resource: string, key: string): string => `${hashOfKey(key)} of ${resource}`;
    const message: AlarmsMessage = {
      ...(failed?.failure && {
        failing: {
          count: states.reduce((sum, { failing }) => sum + failing, 0),
          key: nameOf(failed.resource, failed.failure.key),
          error: failed.failure.error,
        },
      }),
      ...(latest?.late !== undefined &&
        latest.late.ms >= WORTH_TELLING_MS && {
          late: { forMs: Math.round(latest.late.ms), key: nameOf(latest.resource, latest.late.key) },
        }),
    };
    return (message.failing ?? message.late) === undefined ? null : message;
  }
}
