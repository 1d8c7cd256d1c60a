import type { JSX } from 'preact';
import type { Broker, Policy } from '../../../placement/model/index.ts';
import { BROKERS, useBrokers } from '../brokers/reads.ts';
import { both, useQuery } from '../data/query.ts';
import { hrefWith, type Route } from '../data/route.ts';
import { session } from '../data/session.ts';
import { useStore } from '../data/store.ts';
import { POLICY } from '../plan/policy.tsx';
import { Loaded } from '../ui/loaded.tsx';
import { Card, Command, Empty, Page } from '../ui/parts.tsx';
import { commandLine } from '../ui/text.ts';
import { ChangeForm } from '../what-if/change-form.tsx';
import { atOnce, readChanges } from '../what-if/changes.ts';
import { Simulated } from '../what-if/simulated.tsx';

/** What `evenkeel console -f -` calls its file. */
const STANDARD_INPUT = 'standard input';
const EVENTS_FILE = 'events.json';

export const WHAT_IF_READS = [BROKERS, POLICY];

export function WhatIf({ query }: Route): JSX.Element {
  const cluster = both(useBrokers(), useQuery(...POLICY));
  return (
    <Page
      title="What if"
      lead="Try a change on a copy of the cluster. The planner runs in your browser, and nothing is written."
    >
      <Loaded query={cluster}>
        {([{ items }, { policy }]) => (
          <Trial sources={query.getAll('change')} brokers={items} policy={policy} />
        )}
      </Loaded>
    </Page>
  );
}

interface Props {
  readonly sources: readonly string[];
  readonly brokers: readonly Broker[];
  readonly policy: Policy;
}

function Trial({ sources, brokers, policy }: Props): JSX.Element {
  const changes = readChanges(sources, brokers);
  const tried = changes.flatMap(({ events }) => events);
  const faulty = changes.find(({ isFaulty }) => isFaulty);
  const waitsForOperator = policy.paused || policy.approval !== 'none';
  const events = atOnce([
    ...(waitsForOperator ? [{ setPolicy: { paused: false, approval: 'none' } }] : []),
    ...tried,
  ]);
  return (
    <>
      <Card title="Changes" aside={tried.length > 0 && !faulty && <Save events={events} />}>
        <ChangeForm
          brokers={brokers}
          onAdd={(source) => location.assign(hrefWith({ change: [...sources, source] }))}
        />
        {changes.length > 0 && (
          <footer class="row apart">
            <ul class="row" aria-label="Chosen changes">
              {changes.map(({ source, text, isFaulty, events: own }, i) => (
                <li key={`${i} ${source}`} class="chip">
                  {own.length === 0 && !isFaulty ? `${text} (has no effect)` : text}
                  <a
                    href={hrefWith({ change: sources.toSpliced(i, 1) })}
                    aria-label={`Remove: ${text}`}
                    onClick={focusForm}
                  >
                    ×
                  </a>
                </li>
              ))}
            </ul>
            <span class="muted">
              They happen in this order, with no time in between.
              {policy.approval !== 'none' && ' The moves are shown as if they were approved.'}
              {policy.paused && ' Placement is paused, and is shown as if it were resumed.'}
            </span>
          </footer>
        )}
      </Card>
      {faulty ? (
        <p class="notice bad" role="alert">
          This cannot be planned. {faulty.text}
        </p>
      ) : tried.length > 0 ? (
        <Simulated events={events} />
      ) : changes.length > 0 ? (
        <Empty title="Nothing would change">
          None of these changes has an effect on the cluster as it is.
        </Empty>
      ) : (
        <Empty title="Choose a change above">
          What does a new broker take over? Does every shard outlive a zone?
        </Empty>
      )}
    </>
  );
}

/** The link that removes a change goes away with it, and the focus must not. */
function focusForm(): void {
  document.getElementById('change')?.focus();
}

function Save({ events }: { readonly events: readonly object[] }): JSX.Element {
  const file = useStore(session).identity?.file ?? null;
  const save = (): void => {
    const text = `[\n${events.map((event) => `  ${JSON.stringify(event)}`).join(',\n')}\n]\n`;
    const link = document.createElement('a');
    link.href = URL.createObjectURL(new Blob([text], { type: 'application/json' }));
    link.download = EVENTS_FILE;
    link.click();
    URL.revokeObjectURL(link.href);
  };
  return (
    <div class="row">
      <Command
        line={commandLine([
          'simulate',
          ...(file === null ? ['--live'] : ['-f', file === STANDARD_INPUT ? '-' : file]),
          '--events',
          EVENTS_FILE,
        ])}
      />
      <button type="button" onClick={save}>
        Save events
      </button>
    </div>
  );
}
