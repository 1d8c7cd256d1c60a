import type { RowResult } from '../../command/index.ts';
import type { Clock } from '../../platform/clock.ts';
import type { StateView } from '../../state/index.ts';
import type { ControlLog } from '../options.ts';
import { writtenAt, type PlanEntry } from '../placement-rows.ts';
import type { Premises } from './premises.ts';
import type { Pace } from './pace.ts';
import { countRows, type PassStats, type Totals } from './stats.ts';

export interface WriteOptions {
  readonly clock: Clock;
  readonly state: StateView;
  readonly log: ControlLog;
  /** Proposes an entry for this leader's term only, and resolves with the value of the applied entry. */
  readonly propose: (command: PlanEntry) => Promise<unknown>;
  /** See `ControlNode.betweenOrders`. */
  readonly betweenOrders?: ((work: () => void) => void) | undefined;
  /** Cluster time, whole ms. */
  readonly nowMs: () => number;
  readonly stats: PassStats;
  readonly pace: Pace;
}

/**
 * Proposes the entries of a plan, a few at a time, and waits until each is applied or refused. It leaves out the steps that
 * no longer hold.
 */
export async function writeEntries(
  entries: AsyncIterable<PlanEntry>,
  premises: Pick<Premises, 'holding' | 'sparing'>,
  options: WriteOptions,
  endsBefore: (entry: PlanEntry) => boolean,
): Promise<Record<keyof Totals | 'overtaken', number>> {
  const { pace, betweenOrders = (work) => work() } = options;
  const totals = { accepted: 0, refused: 0, overtaken: 0 };
  const inFlight = new Set<Promise<void>>();
  const failures: unknown[] = [];
  let isOver = false;
  const send = async (entry: PlanEntry): Promise<void> => {
    if ((isOver = failures.length > 0 || endsBefore(entry))) return;
    if (entry.type === 'layout') return void (await options.propose(premises.sparing(entry)));
    const command = writtenAt({ ...entry, rows: premises.holding(entry.rows) }, options.nowMs());
    totals.overtaken += entry.rows.length - command.rows.length;
    if (command.rows.length > 0)
      countRows(options, command, (await options.propose(command)) as readonly RowResult[], totals);
  };
  const begin = (entry: PlanEntry): void => {
    const job: Promise<void> = send(entry)
      .catch((error: unknown) => void failures.push(error))
      .finally(() => inFlight.delete(job));
    inFlight.add(job);
  };
  try {
    for await (const entry of entries) {
      await new Promise<void>((resolve) => betweenOrders(() => resolve(begin(entry))));
      if (isOver) break;
      while (inFlight.size >= pace.entriesInFlight) await Promise.race(inFlight);
      await pace.giveWay();
    }
  } catch (error) {
    // The planner has ended, so the rest of its steps cannot be read.
    failures.push(error);
  }
  await Promise.all(inFlight);
  if (failures.length > 0) throw failures[0];
  return totals;
}
