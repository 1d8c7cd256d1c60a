import type { Clock } from '../../../platform/clock.ts';
import { compareStrings } from '../../../../placement/model/index.ts';
import { evictionProblem } from '../../../command/index.ts';
import type { Concerns } from '../../../node/index.ts';
import type { StateView } from '../../../state/index.ts';
import { countBelowMinInSync } from '../../../views/index.ts';
import { firstLines } from '../../../platform/text/lists.ts';
import type { Finding } from './table.ts';

/** The most brokers named in one line. */
const MAX_NAMED = 5;

/** Returns the checks of refused appends, evictions, brokers' disks and shutdowns. Each is listed only while it applies. */
export async function conditionChecks(
  state: StateView,
  clock: Clock,
  concerns: Concerns | null,
): Promise<Finding[]> {
  const { count, first } = await countBelowMinInSync(state, clock);
  const shards = count === 1 ? `${first} has` : `${first} and ${count - 1} more have`;
  const brokers = [...state.brokers.values()].sort((a, b) => compareStrings(a.id, b.id));
  const nowMs = concerns?.nowMs ?? state.timeMs;
  const found = {
    appends:
      count === 0
        ? []
        : [`${shards} too few copies in sync for appends: start missing brokers, or lower minInSync`],
    evicted: brokers
      .filter(({ evicted }) => evicted !== undefined)
      .map(
        (row) =>
          `${evictionProblem(row, nowMs)?.message ?? `broker ${row.id} was evicted and has not returned: start it`}, or remove it`,
      ),
    unresponsive: (concerns?.spared ?? []).map(
      ({ broker, why }) => `${broker} does not confirm or drain its shards, and is not evicted: ${why}`,
    ),
    storage: brokers
      .filter(({ disk }) => disk !== undefined)
      .map(({ id, disk }) => `${id} reports a ${disk} disk and gets no leaderships: check the disk`),
    stopping: brokers
      .filter(({ shutdown }) => shutdown === 'stopping')
      .map(({ id }) => `${id} hands its leaderships over before it stops`),
  };
  return (Object.keys(found) as (keyof typeof found)[])
    .filter((name) => found[name].length > 0)
    .map((name) => ({
      name,
      ok: name === 'stopping',
      detail: firstLines(found[name], MAX_NAMED).join('; '),
      ...(name === 'appends' && { shards: count }),
    }));
}
