import { splitShard } from '../../../../placement/model/fields/names.ts';
import type { AdminResult } from '../../../client/index.ts';
import type { Session } from '../cluster-command.ts';
import { counted, resourceText } from '../output/output.ts';
import { bytesText } from '../../../platform/text/byte-sizes.ts';
import { firstOf } from '../../../platform/text/lists.ts';
import { waitUntil, type WaitOptions } from './wait.ts';
import { waitingReasons } from './reasons.ts';

type Status = AdminResult<'placement.status'>;

/** Returns `leaderships 412 of 990, copies 1103 of 2249 (1.5 GiB of 4 GiB)`. */
export function progressText({ layout, leaderMoves, copies, bytes, onlyServices }: Status): string {
  if (onlyServices) return `moves ${leaderMoves.done} of ${leaderMoves.total}`;
  const atLeast = layout?.unsizedCopies === undefined ? '' : 'at least ';
  const sizes =
    bytes === undefined ? '' : ` (${bytesText(bytes.done)} of ${atLeast}${bytesText(bytes.total)})`;
  return `leaderships ${leaderMoves.done} of ${leaderMoves.total}, copies ${copies.done} of ${copies.total}${sizes}`;
}

/**
 * Returns the progress of a layout for the progress bar: bytes where sizes are known, and otherwise moves.
 * Each move adds one unit, so that moves without data advance the bar too.
 */
export function workOf({ leaderMoves, copies, bytes }: Status): Status['copies'] {
  return {
    done: leaderMoves.done + copies.done + (bytes?.done ?? 0),
    total: leaderMoves.total + copies.total + (bytes?.total ?? 0),
  };
}

/** Returns the end of a sentence that says that all is placed, which names the shards that are in trouble all the same. */
export function troubleText(resources: AdminResult<'placement.replication'>['items']): string {
  const count = (read: (row: (typeof resources)[number]) => number | undefined): number =>
    resources.reduce((sum, row) => sum + (read(row) ?? 0), 0);
  const [worst] = (
    [
      [count(({ conditions }) => conditions?.unserved), 'shard is not served', 'shards are not served'],
      [
        count(({ conditions }) => conditions?.refusing_appends),
        'shard refuses appends',
        'shards refuse appends',
      ],
      [
        count(({ short, conditions }) => (conditions?.unwanted ? 0 : short)),
        'shard lacks a copy',
        'shards lack a copy',
      ],
    ] as const
  ).filter(([shards]) => shards > 0);
  return worst === undefined
    ? ''
    : `, but ${counted(worst[0], worst[1], worst[2])}: see \`evenkeel cluster health\``;
}

/** Waits until the resources are placed, if the command was given `--wait`. */
export async function waitIfAsked(session: Session, resources: readonly string[] = []): Promise<void> {
  if (session.command.opts<WaitOptions>().wait === true) await waitUntilPlaced(session, resources);
}

/**
 * Waits until the cluster is balanced, and each shard of these resources has a leader and all the copies that
 * can be placed.
 */
export function waitUntilPlaced(session: Session, resources: readonly string[]): Promise<void> {
  const { client } = session;
  const keys = new Set(resources);
  // Until the cluster is balanced, any shard can keep the command waiting, and not only those of these
  // resources.
  let isBalanced = false;
  return waitUntil(session, {
    until: 'every shard is in its place',
    async check() {
      const status = await client.call('placement.status');
      const { level, pending } = status;
      isBalanced = level;
      if (pending !== null) return { done: false, text: 'waiting for the next layout' };
      const work = workOf(status);
      if (!level) return { done: false, text: progressText(status), left: work.total - work.done };
      const { items } = await client.call('placement.replication', { omitLeaders: true });
      const open = items.filter(
        ({ resource, leaderless, short, shortButComplete = 0, misplaced = 0 }) =>
          keys.has(resource) && leaderless + short - shortButComplete + misplaced > 0,
      );
      if (open.length === 0) return { done: true, text: `every shard is in its place${troubleText(items)}` };
      return {
        done: false,
        text: `leaders or copies of ${firstOf(open.map(({ resource }) => resourceText(resource)))} are not in place`,
      };
    },
    reasons: () => waitingReasons(client, (shard) => !isBalanced || keys.has(splitShard(shard).resource)),
    afterwards: 'the change is made all the same',
  });
}
