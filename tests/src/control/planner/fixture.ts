import { DEFAULT_POLICY, type AimRow, type Broker, type Step } from '../../../../placement/model/index.ts';
import { Machine } from '../../../../src/apply/index.ts';
import { createSystemClock } from '../../../../src/platform/clock.ts';
import { COMMAND_VERSION, encodeCommand, type Command } from '../../../../src/command/index.ts';
import {
  WorkerPlanner,
  type OpenPlan,
  type PlannerHost,
  type PlanSummary,
  type WorkerPlannerOptions,
} from '../../../../src/control/index.ts';
import { SILENT_LOGGER } from '../../../../src/platform/logging/logger.ts';
import { ChangeRing } from '../../../../src/watch/index.ts';
import { applyAll } from '../../../support/apply-all.ts';
import { assignment, broker, replicated } from '../../../support/rows.ts';

/** A state machine to which a test writes commands directly. */
export class Fixture {
  readonly ring = new ChangeRing();
  readonly machine = new Machine(this.ring);
  #index = 0;

  get state() {
    return this.machine.view;
  }

  write(command: Command): unknown {
    const data = encodeCommand({ version: COMMAND_VERSION, timeMs: 0, request: null, inTerm: null, command });
    const [result] = applyAll(this.machine, [{ index: ++this.#index, term: 1, kind: 'command', data }]);
    if (result?.ok !== true) throw new Error(JSON.stringify(result));
    return result.value;
  }

  /** Returns a function that applies one slice of the command each time. */
  begin(command: Command): () => void {
    const data = encodeCommand({ version: COMMAND_VERSION, timeMs: 0, request: null, inTerm: null, command });
    const entry = { index: ++this.#index, term: 1, kind: 'command' as const, data };
    return () => void this.machine.apply([entry]);
  }

  importAll(
    brokers: readonly Broker[],
    shards: number,
    leaderOf: (i: number) => readonly string[],
    settings = {},
  ): void {
    const resources = [{ ...replicated('big', shards), ...settings }];
    const rows = Array.from({ length: shards }, (_, i) => assignment(`stream:big/${i}`, leaderOf(i)));
    let part = 0;
    this.write({ type: 'importPart', importId: 'i', part: part++, brokers, resources, assignments: [] });
    for (let at = 0; at < rows.length; at += 1_000) {
      const assignments = rows.slice(at, at + 1_000);
      this.write({
        type: 'importPart',
        importId: 'i',
        part: part++,
        brokers: [],
        resources: [],
        assignments,
      });
    }
    this.write({
      type: 'importCommit',
      importId: 'i',
      parts: part,
      timeMs: null,
      policy: DEFAULT_POLICY,
      overwrite: false,
    });
  }
}

export function brokersOf(count: number): Broker[] {
  return Array.from({ length: count }, (_, i) =>
    broker(`b${String(i).padStart(2, '0')}`, { zone: `z${i % 3}` }),
  );
}

/** The planner's input in these tests. */
export const input = () => ({
  nowMs: 1_000_000,
  layouts: { last: null },
  reports: {
    shards: new Map(),
    leasedUntilMs: new Map(),
    unheard: new Set<string>(),
    unconfirmed: new Map(),
  },
});

export interface Whole {
  readonly summary: PlanSummary;
  readonly steps: readonly Step[];
  readonly aims: readonly AimRow[];
}

export async function readAll({ summary, slices, aims: parts, close }: OpenPlan): Promise<Whole> {
  const steps: Step[] = [];
  for await (const slice of slices) steps.push(...slice);
  const aims: AimRow[] = [];
  for await (const part of parts) aims.push(...part);
  close?.();
  return { summary, steps, aims };
}

/** Returns the input of a question. */
export const about = (subject: unknown) => () => ({ ...input(), subject });

/** Returns a plain copy, to compare plans with getters. */
export const plain = (made: object): unknown => JSON.parse(JSON.stringify(made));

/** Makes a layout and reads all its steps. */
export const wholePlan = async (host: PlannerHost): Promise<Whole> =>
  readAll(await host.call('layOut', input));

export function workerFor(f: Fixture, options: Partial<WorkerPlannerOptions> = {}): WorkerPlanner {
  return new WorkerPlanner(f.state, f.ring, { clock: createSystemClock(), log: SILENT_LOGGER, ...options });
}
