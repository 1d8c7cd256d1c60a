import { splitShard } from '../../placement/model/names.ts';
import type { Session } from './cluster-command.ts';
import { progressText } from './layout.ts';
import { counted } from './output.ts';
import { waitUntil } from './wait.ts';
import { waitingReasons } from './waiting-reasons.ts';

/** Waits until the layout is reached, and these resources have their leaders, and all copies where they may be. */
export function waitUntilPlaced(session: Session, resources: readonly string[]): Promise<void> {
  const { client } = session;
  const keys = new Set(resources);
  return waitUntil(session, {
    async check() {
      const status = await client.call('placement.status');
      const { leaderMoves, copies, level, pending } = status;
      if (pending !== null) return { done: false, text: 'waiting for the next layout' };
      const left = leaderMoves.total + copies.total - leaderMoves.done - copies.done;
      if (!level) return { done: false, text: progressText(status), left };
      const { items } = await client.call('placement.replication');
      const open = items.filter(
        ({ resource, leaderless, short, misplaced = 0 }) =>
          keys.has(resource) && leaderless + short + misplaced > 0,
      );
      if (open.length === 0) return { done: true, text: 'every shard is in its place' };
      return {
        done: false,
        text: `leaders or copies of ${counted(open.length, 'resource')} are not in place`,
      };
    },
    reasons: () => waitingReasons(client, (shard) => keys.size === 0 || keys.has(splitShard(shard).resource)),
    afterwards: 'the change is made all the same',
  });
}
