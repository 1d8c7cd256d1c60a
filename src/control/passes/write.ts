import type { RowResult } from '../../command/index.ts';
import type { Clock } from '../../platform/clock.ts';
import type { StateView } from '../../state/index.ts';
import type { ControlLog } from '../options.ts';
import { generateEntries, writtenAt, type PlanEntry } from '../placement-rows.ts';
import type { OpenPlan } from '../planner/host.ts';
import type { Pace } from './pace.ts';
import { countRows, type PassStats, type Totals } from './stats.ts';

export interface WriteOptions {
  readonly clock: Clock;
  readonly state: StateView;
  readonly log: ControlLog;
  /** Proposes an entry for this leader's term only, and resolves with the value of the applied entry. */
  readonly propose: (command: PlanEntry) => Promise<unknown>;
  /** Cluster time, whole ms. */
  readonly nowMs: () => number;
  readonly stats: PassStats;
  readonly pace: Pace;
}

/** Proposes the layout and the steps of a plan, a few entries at a time, and waits until each is applied or refused. */
export async function writePlan(
  open: OpenPlan,
  options: WriteOptions,
  endsBefore: (entry: PlanEntry) => boolean,
): Promise<Totals> {
  const totals: Totals = { accepted: 0, refused: 0 };
  const inFlight = new Set<Promise<void>>();
  const failures: unknown[] = [];
  const send = async (command: PlanEntry): Promise<void> => {
    const job: Promise<void> = options
      .propose(command)
      .then((value) => {
        if (command.type === 'placement') countRows(options, command, value as readonly RowResult[], totals);
      })
      .catch((error: unknown) => void failures.push(error))
      .finally(() => inFlight.delete(job));
    inFlight.add(job);
    while (inFlight.size >= options.pace.entriesInFlight) await Promise.race(inFlight);
    await options.pace.giveWay();
  };
  try {
    for await (const entry of generateEntries(open, options.state)) {
      if (endsBefore(entry) || failures.length > 0) break;
      await send(writtenAt(entry, options.nowMs()));
    }
  } catch (error) {
    // The planner has ended, so the rest of its steps cannot be read.
    failures.push(error);
  }
  await Promise.all(inFlight);
  if (failures.length > 0) throw failures[0];
  return totals;
}
