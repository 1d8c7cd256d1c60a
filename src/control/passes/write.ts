import type { RowResult } from '../../command/index.ts';
import type { Clock } from '../../platform/clock.ts';
import { nextTurn } from '../../platform/slices.ts';
import type { StateView } from '../../state/index.ts';
import type { ControlLog } from '../options.ts';
import { entriesOf, type LayoutCommand, type PlacementCommand } from '../placement-rows.ts';
import type { OpenPlan } from '../planner/host.ts';
import { countRows, type PassStats, type Totals } from './stats.ts';

/** How many entries of a pass may be proposed and not yet applied. */
const ENTRIES_IN_FLIGHT = 4;

export interface WriteOptions {
  readonly clock: Clock;
  readonly state: StateView;
  readonly log: ControlLog;
  /** Proposes in this leader's term only; resolves with the value of the applied entry. */
  readonly propose: (command: PlacementCommand | LayoutCommand) => Promise<unknown>;
  readonly stats: PassStats;
}

/** Proposes the layout and the steps of a plan, a few entries at a time, and waits until each is applied or refused. */
export async function writePlan(
  open: OpenPlan,
  options: WriteOptions,
  isClosed: () => boolean,
): Promise<Totals> {
  const totals: Totals = { accepted: 0, refused: 0 };
  const inFlight = new Set<Promise<void>>();
  const failures: unknown[] = [];
  const send = async (command: PlacementCommand | LayoutCommand): Promise<void> => {
    const job: Promise<void> = options
      .propose(command)
      .then((value) => {
        if (command.type === 'placement') countRows(options, command, value as readonly RowResult[], totals);
      })
      .catch((error: unknown) => void failures.push(error))
      .finally(() => inFlight.delete(job));
    inFlight.add(job);
    if (inFlight.size >= ENTRIES_IN_FLIGHT) await Promise.race(inFlight);
    // Between two entries, the thread does other work.
    await nextTurn(options.clock);
  };
  try {
    for await (const entry of entriesOf(open, options.state)) {
      if (isClosed() || failures.length > 0) break;
      await send(entry);
    }
  } catch (error) {
    // The planner has ended: the rest of its steps cannot be read.
    failures.push(error);
  }
  await Promise.all(inFlight);
  if (failures.length > 0) throw failures[0];
  return totals;
}
