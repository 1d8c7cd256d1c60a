import type { AssignmentRow } from '../../src/state/index.ts';
import type { Producers } from './producers.ts';
import type { StreamSite } from './site.ts';

const POLL_MS = 200;
/**
 * The time that a catch-up gets beyond its copying, in ms. It covers a registration, a layout, the last gap
 * and a hand-over.
 */
const SLACK_MS = 15_000;
/** The least fraction of a saturated disk or link, and of a throttle, that the copying of a backlog gets. */
const LEAST_SHARE = { hardware: 0.08, throttle: 0.5 };
/** While all brokers run, a shard acknowledges an append at least this often, ms. One message can take seconds here. */
const LONGEST_GAP_MS = 8_000;

/**
 * Waits until every copy is in sync and no move is left. It fails if a copy or a move takes longer than its backlog explains, if
 * a move is given up, or if producers are stopped meanwhile.
 */
export async function expectCatchUp(site: StreamSite, producers: readonly Producers[]): Promise<void> {
  const { world, admin } = site;
  const beganAtMs = world.nowMs;
  let deadlines = new Map<string, number>();
  do {
    await world.pause(POLL_MS);
    const open = new Map<string, number>();
    for (const row of site.rows) {
      if (row.failedMoves > 0) throw new Error(`no progress: a move of ${row.shard} was given up`);
      for (const copy of row.replicas.filter((id) => !row.inSync.includes(id) || row.move?.to === id)) {
        const name = `the copy of ${row.shard} on ${copy}`;
        const backlog = measureBacklog(site, row, copy);
        const dueAtMs = deadlines.get(name) ?? world.nowMs + SLACK_MS + copyTimeMs(site, backlog);
        if (world.nowMs > dueAtMs) throw new Error(`no progress: ${name} is still ${backlog} records behind`);
        open.set(name, dueAtMs);
      }
    }
    deadlines = open;
    for (const { shard, acknowledgedAtMs } of producers) {
      if (world.nowMs - Math.max(acknowledgedAtMs, beganAtMs) > LONGEST_GAP_MS)
        throw new Error(`unserved: ${shard} has taken no append for ${LONGEST_GAP_MS} ms`);
    }
  } while (deadlines.size > 0 || !(await admin.call('placement.status')).level);
}

function measureBacklog({ brokers }: StreamSite, { shard, leader }: AssignmentRow, copy: string): number {
  const endOn = (id: string): number => brokers.get(id)?.offsets(shard)?.end ?? 0;
  return Math.max(0, endOn(leader) - endOn(copy));
}

/**
 * Returns how long a backlog of this many records may take to copy, in ms, if all shards share the disk, the
 * link and the sender's budget.
 */
function copyTimeMs({ setting }: StreamSite, records: number): number {
  const { shards, recordBytes, diskBytesPerMs, linkBytesPerMs, copyRate, copyBytesPerSecond } = setting;
  const hardware = LEAST_SHARE.hardware * Math.min(diskBytesPerMs, linkBytesPerMs);
  const throttle = (LEAST_SHARE.throttle * Math.min(copyBytesPerSecond, copyRate * recordBytes)) / 1_000;
  return (shards * records * recordBytes) / Math.min(hardware, throttle);
}
