import type { JSX } from 'preact';
import { useQuery } from '../data/query.ts';
import { href } from '../data/route.ts';
import { Sentence, ShardLink } from '../ui/parts.tsx';

/** An explanation costs the Raft leader a read of its planner. */
const EXPLAIN_REST_MS = 10_000;

/** What the planner says that a drain waits for, by the example of the broker's first shard. */
export function DrainWait({ id }: { readonly id: string }): JSX.Element | null {
  const shard = useQuery('shard.list', { broker: id, limit: 1 }).data?.items[0]?.shard;
  return shard === undefined ? null : <ShardWait key={shard} shard={shard} />;
}

function ShardWait({ shard }: { readonly shard: string }): JSX.Element | null {
  const [wait] = useQuery('shard.explain', { shard }, EXPLAIN_REST_MS).data?.waiting ?? [];
  if (wait === undefined) return null;
  return (
    <p class="notice warn">
      The drain waits for <ShardLink shard={shard} />: <Sentence text={wait.detail} />.{' '}
      <a href={href('plan')}>See the plan</a>
    </p>
  );
}
