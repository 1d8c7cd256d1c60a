import type { JSX } from 'preact';
import { useEffect, useErrorBoundary, useRef } from 'preact/hooks';
import { href, route, type Route } from '../data/route.ts';
import { askForToken, session, type Identity } from '../data/session.ts';
import { useStore } from '../data/store.ts';
import icon from '../icon.svg';
import { Brokers } from '../pages/brokers.tsx';
import { Guide } from '../pages/guide.tsx';
import { History } from '../pages/history.tsx';
import { Levels } from '../pages/levels.tsx';
import { Overview } from '../pages/overview.tsx';
import { Plan } from '../pages/plan.tsx';
import { Shard } from '../pages/shard.tsx';
import { Shards } from '../pages/shards.tsx';
import { WhatIf } from '../pages/what-if.tsx';
import { outcome } from '../ui/confirm.tsx';
import { Empty, Page } from '../ui/parts.tsx';
import { Banner } from './banner.tsx';
import { Entrance } from './entrance.tsx';
import { useReadAhead } from './read-ahead.ts';
import { ThemeButton } from './theme.tsx';

const OUTCOME_MS = 6_000;

interface View {
  readonly show: (route: Route) => JSX.Element;
  /** Its name in the navigation, if it has an entry there. */
  readonly entry?: string;
}

const VIEWS = new Map<string, View>([
  ['', { show: Overview, entry: 'Overview' }],
  ['levels', { show: Levels, entry: 'Levels' }],
  ['plan', { show: Plan, entry: 'Plan' }],
  ['what-if', { show: WhatIf, entry: 'What if' }],
  ['brokers', { show: Brokers, entry: 'Brokers' }],
  ['shards', { show: Shards, entry: 'Shards' }],
  ['history', { show: History, entry: 'History' }],
  ['shard', { show: Shard }],
  ['guide', { show: Guide }],
]);

export function App(): JSX.Element {
  const { identity } = useStore(session);
  const at = useStore(route);
  useReadAhead();
  const main = useRef<HTMLElement>(null);
  const place = `${at.page}/${at.subject}`;
  useEffect(() => {
    main.current?.focus({ preventScroll: true });
    scrollTo(0, 0);
  }, [place]);
  if (identity === null) return <Entrance />;
  return (
    <div class="shell">
      <header class="side">
        <a class="brand" href={href('')}>
          <img src={icon} alt="" width={22} height={22} />
          evenkeel
        </a>
        <nav aria-label="Views">
          {[...VIEWS].map(
            ([page, { entry }]) =>
              entry && (
                <a key={page} href={href(page)} aria-current={page === at.page ? 'page' : undefined}>
                  {entry}
                </a>
              ),
          )}
        </nav>
        <About identity={identity} />
      </header>
      <main ref={main} tabIndex={-1}>
        {identity.file === null && <Banner nodeId={identity.nodeId} />}
        {/* If another cluster takes the address, an open dialog must not act on it. */}
        <CurrentView key={`${identity.clusterId} ${place}`} at={at} />
        <Outcome />
      </main>
    </div>
  );
}

function CurrentView({ at }: { readonly at: Route }): JSX.Element {
  const [error] = useErrorBoundary(reportError) as [Error | undefined, unknown];
  const Show = VIEWS.get(at.page)?.show;
  if (error === undefined && Show !== undefined) return <Show {...at} />;
  return (
    <Page title={error ? 'Internal error' : 'Not found'} lead={error?.message ?? 'No view has this address.'}>
      <Empty
        title={error ? 'Reload the page; if that does not help, use the command line' : 'Check the link'}
      >
        <a href={href('')}>Go to the overview</a>
      </Empty>
    </Page>
  );
}

function About({ identity }: { readonly identity: Identity }): JSX.Element {
  const { file, clusterId, nodeId, principal, role, authMode } = identity;
  const { link } = useStore(session);
  const facts =
    file === null
      ? { Cluster: clusterId, Node: nodeId, ...(principal !== null && { User: principal, Role: role }) }
      : { File: file.slice(file.lastIndexOf('/') + 1) };
  return (
    <div class="about">
      <dl>
        {Object.entries(facts).map(([name, value]) => (
          <div key={name}>
            <dt>{name}</dt>
            <dd>{value}</dd>
          </div>
        ))}
      </dl>
      <div class="row">
        <ThemeButton />
        {authMode === 'accept' && principal === null && (
          <button type="button" disabled={link === 'lost'} onClick={askForToken}>
            Sign in
          </button>
        )}
        {file === null && principal !== null && (
          <button type="button" onClick={() => location.reload()}>
            Sign out
          </button>
        )}
      </div>
    </div>
  );
}

function Outcome(): JSX.Element {
  const last = useStore(outcome);
  useEffect(() => {
    const timer = setTimeout(() => outcome.set(null), OUTCOME_MS);
    return () => clearTimeout(timer);
  }, [last]);
  return <div role="status">{last && <p class="toast">{last.text}</p>}</div>;
}
