import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { useBrokers } from '../brokers/reads.ts';
import { both, useQuery } from '../data/query.ts';
import { href, type Route } from '../data/route.ts';
import { isLimited } from '../data/session.ts';
import { Findings } from '../health/attention.tsx';
import { useChecks } from '../health/health.ts';
import type { Finding } from '../health/verdict.ts';
import { LatestEvents } from '../history/latest-events.tsx';
import { Members } from '../resources/members.tsx';
import { Settings } from '../resources/settings.tsx';
import {
  kindOf,
  resourceConcerns,
  resourceStateOf,
  type Replication,
  type Resource as Row,
} from '../resources/state.ts';
import { KeyOwner } from '../search/key-owner.tsx';
import { ParkedShards } from '../shards/parked.tsx';
import { SomeShards } from '../shards/some-shards.tsx';
import { Loaded } from '../ui/loaded.tsx';
import { Card, Command, Figure, Page, Search } from '../ui/parts.tsx';
import { commandLine, numberText, shortName, splitResource } from '../ui/text.ts';

/** One stream, cache or service: whether it is served, who serves it, and how it is set up. */
export function Resource({ subject }: Route): JSX.Element {
  const { kind, name } = splitResource(subject);
  const key = `${kind}:${name}`;
  const shown = useQuery('resource.show', { kind, name });
  const replication = useQuery('placement.replication', { resource: key, omitLeaders: true });
  const row = shown.data?.resource;
  const concerns = resourceConcerns(key, useChecks(), useBrokers().data?.items ?? []);
  return (
    <Page
      title={shortName(key) || 'Resource'}
      lead={
        <>
          {row && `A ${kindOf(row)}. `}
          <a href={href('resources')}>See all resources</a>
        </>
      }
      aside={row && <Command line={commandLine(['resource', 'show', shortName(key)])} />}
    >
      <Loaded query={both(shown, replication)}>
        {([{ resource }, { items }]) => (
          <>
            {items[0] && <Figures resource={resource} counts={items[0]} concerns={concerns} />}
            <Findings findings={concerns} />
            {resource.isService && <Parked resource={resource} />}
            {(resource.isService || !isLimited()) && <Members resource={resource} />}
            <div class="halves">
              <Settings resource={resource} />
              <KeyLookup resource={key} />
            </div>
            <SomeShards title="Its shards" filter={{ resource: key }} />
            <LatestEvents filter={{ resource: key }} />
          </>
        )}
      </Loaded>
    </Page>
  );
}

function Figures({
  resource,
  counts,
  concerns,
}: {
  readonly resource: Row;
  readonly counts: Replication;
  readonly concerns: readonly Finding[];
}): JSX.Element {
  const { copiesInSync, copiesWanted, short } = counts;
  const {
    served = 0,
    unserved = 0,
    unknown = 0,
    starting = 0,
    handing_over: moving = 0,
  } = counts.conditions ?? {};
  const { text, tone } = resourceStateOf(counts, concerns);
  const unhealthy = href('shards', {
    resource: counts.resource,
    [tone === 'bad' ? 'affected' : 'unhealthy']: 'yes',
  });
  return (
    <dl class="figures">
      <Figure
        label="State"
        value={text}
        tone={tone}
        href={served < resource.shards || short > 0 ? unhealthy : undefined}
      />
      <Figure
        label="Shards served"
        value={
          unknown === resource.shards ? 'unknown' : `${numberText(served)} of ${numberText(resource.shards)}`
        }
        tone={unserved > 0 && 'bad'}
      >
        {starting + moving > 0 && `${numberText(starting + moving)} starting or in a hand-over`}
      </Figure>
      {!resource.isService && (
        <Figure
          label="Copies in sync"
          value={`${numberText(copiesInSync)} of ${numberText(copiesWanted)}`}
          tone={short > 0 && 'warn'}
        />
      )}
    </dl>
  );
}

function Parked({ resource: { kind, name } }: { readonly resource: Row }): JSX.Element {
  const { data } = useQuery('shard.list', { kind, resource: name, affected: true });
  return <ParkedShards rows={data?.items ?? []} />;
}

function KeyLookup({ resource }: { readonly resource: string }): JSX.Element {
  const [key, setKey] = useState('');
  return (
    <Card title="The owner of a key">
      <div class="body stack">
        <Search label="Type a key" value={key} onSearch={setKey} />
        <p role="status">
          {key !== '' && (
            <>
              <code>{key}</code> is <KeyOwner key={key} resource={resource} text={key} />
            </>
          )}
        </p>
      </div>
    </Card>
  );
}
