import type { JSX } from 'preact';
import { isGone } from '../brokers/state.ts';
import { useQuery } from '../data/query.ts';
import { href, hrefWith } from '../data/route.ts';
import { session } from '../data/session.ts';
import { useStore } from '../data/store.ts';
import { shardConcerns } from '../health/concerns.ts';
import { useChecks } from '../health/health.ts';
import { Loaded } from '../ui/loaded.tsx';
import { Empty } from '../ui/parts.tsx';
import { shortName, splitResource } from '../ui/text.ts';
import type { ShardFilter } from './shard-table.tsx';

interface Props {
  readonly filter: ShardFilter;
  /** What an empty list means if nothing else explains it. */
  readonly none: string;
  readonly hasUnplaced: boolean;
}

/** Says why a list of shards is empty. That is good news only if its filter names what exists, and hides no trouble. */
export function NoShards(props: Props): JSX.Element {
  const { resource } = props.filter;
  return resource ? <OfResource {...props} resource={resource} /> : <OfBroker {...props} />;
}

function OfResource({ resource, ...props }: Props & { readonly resource: string }): JSX.Element {
  return (
    <Loaded query={useQuery('resource.show', splitResource(resource))}>
      {() => <OfBroker {...props} />}
    </Loaded>
  );
}

function OfBroker(props: Props): JSX.Element {
  const id = props.filter.leader || props.filter.broker;
  return id ? <OfKnownBroker {...props} id={id} /> : <Why {...props} />;
}

function OfKnownBroker({ id, ...props }: Props & { readonly id: string }): JSX.Element {
  return (
    <Loaded query={useQuery('broker.show', { id })}>
      {({ broker }) => {
        const hasNone = props.filter.leader ? broker.leaders === 0 : broker.copies === 0;
        const gone = `${id} ${broker.lifecycle === 'left' ? 'has left' : 'is down'}, and has no such shards`;
        return <Why {...props} {...(isGone(broker) && hasNone && { why: gone })} />;
      }}
    </Loaded>
  );
}

function Why({ filter, none, hasUnplaced, why }: Props & { readonly why?: string }): JSX.Element {
  const { q = '', after, affected, unhealthy } = filter;
  const isStale = useStore(session).staleSinceMs !== null;
  const asksForTrouble = (affected ?? unhealthy) !== undefined;
  const elsewhere = shardConcerns(useChecks()).filter(
    ({ level }) => asksForTrouble && (affected === undefined || level !== 'risk'),
  );
  const title = [
    isStale && 'It is not known which shards are served',
    q.trim() !== '' && 'No name in this list matches the filter',
    after && `The list ends before ${shortName(after)}`,
    why,
    hasUnplaced && 'Only shards with a place can be listed',
    elsewhere.length > 0 && 'None in this list, but other shards are in trouble',
  ].find((text) => typeof text === 'string');
  return (
    <Empty title={title || none}>
      {q.trim() !== '' && (
        <p>
          The filter looks only at the names of shards.{' '}
          <a href={hrefWith({ q: null, after: null })}>Clear the filter</a>
        </p>
      )}
      {elsewhere.length > 0 && !hasUnplaced ? (
        <a href={href('shards', { unhealthy: 'yes' })}>See all unhealthy shards</a>
      ) : (
        <a href={href('levels')}>See where the shards are</a>
      )}
    </Empty>
  );
}
