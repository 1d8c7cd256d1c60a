import type { JSX } from 'preact';
import { useQuery } from '../data/query.ts';
import { BrokerLink, ShardLink } from '../ui/parts.tsx';
import { splitResource } from '../ui/text.ts';

/** The shard of a key and its leader, as a router would find them. */
export function KeyOwner({
  resource,
  text,
}: {
  readonly resource: string;
  readonly text: string;
}): JSX.Element {
  const { data, error } = useQuery('resolve', { ...splitResource(resource), key: text });
  if (error !== undefined)
    return (
      <span>
        {error.shard === undefined ? (
          'without a known owner'
        ) : (
          <>
            in <ShardLink shard={error.shard} />
          </>
        )}
        : <span class="muted">{error.message}</span>
      </span>
    );
  if (data === undefined) return <span class="muted">Loading…</span>;
  return (
    <span>
      in <ShardLink shard={data.shard} />, {data.condition?.condition === 'unknown' ? 'last' : ''} owned by{' '}
      <BrokerLink id={data.leader} />
    </span>
  );
}
