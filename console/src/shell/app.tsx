import type { JSX } from 'preact';
import { useEffect, useErrorBoundary, useRef } from 'preact/hooks';
import { FLEET_REST_MS, fleetNouns, useBrokers } from '../brokers/reads.ts';
import { useQuery } from '../data/query.ts';
import { href, route, type Route } from '../data/route.ts';
import { askForToken, isLimited, mayOperate, session, type Identity } from '../data/session.ts';
import { useStore } from '../data/store.ts';
import { Health, HEALTH } from '../health/health.ts';
import { LOOKS, verdictOf, type Check } from '../health/verdict.ts';
import icon from '../icon.svg';
import { outcome } from '../ui/confirm.tsx';
import { Badge, Empty, Page } from '../ui/parts.tsx';
import { capitalized } from '../ui/text.ts';
import { Banner } from './banner.tsx';
import { DemoBar, IS_DEMO } from './demo-bar.tsx';
import { Entrance } from './entrance.tsx';
import { useReadAhead } from './read-ahead.ts';
import { useScrollMemory } from './scroll.ts';
import { SearchBox } from './search-box.tsx';
import { ThemeButton } from './theme.tsx';
import { LIMITED_VIEWS, VIEWS } from './views.ts';

const OUTCOME_MS = 6_000;
/** The health asks every node and visits every shard. Only the overview reads it after each change. */
const HEALTH_REST_MS = 5_000;

const views = (): typeof VIEWS => (isLimited() ? LIMITED_VIEWS : VIEWS);

export function App(): JSX.Element {
  const { identity } = useStore(session);
  useReadAhead();
  return identity === null ? <Entrance /> : <Shell identity={identity} />;
}

function Shell({ identity }: { readonly identity: Identity }): JSX.Element {
  const at = useStore(route);
  const health = useQuery(...HEALTH, at.page === '' ? undefined : HEALTH_REST_MS);
  // Every view chooses its words by whether the brokers are workers.
  useBrokers(FLEET_REST_MS);
  useStore(fleetNouns);
  const main = useRef<HTMLElement>(null);
  const place = `${at.page}/${at.subject}`;
  useScrollMemory(at);
  useEffect(() => {
    // Somebody is typing in the search box.
    if (at.page !== 'search') main.current?.focus({ preventScroll: true });
  }, [place]);
  return (
    <div class="shell">
      <header class="side">
        <a class="brand" href={href('')}>
          <img src={icon} alt="" width={22} height={22} />
          evenkeel
        </a>
        <SearchBox at={at} />
        <Navigation at={at} checks={health.data?.checks} />
        <About identity={identity} />
      </header>
      <main ref={main} tabIndex={-1}>
        {identity.file === null && <Banner nodeId={identity.nodeId} />}
        {IS_DEMO && mayOperate(session.value) && !isLimited() && <DemoBar />}
        <Health.Provider value={health}>
          {/* If another cluster takes the address, an open dialog must not act on it. */}
          <CurrentView key={`${identity.clusterId} ${place}`} at={at} />
        </Health.Provider>
        <Outcome />
      </main>
    </div>
  );
}

/** The entry of the overview carries the verdict, so that bad news shows in every view. */
function Navigation({
  at,
  checks,
}: {
  readonly at: Route;
  readonly checks: readonly Check[] | undefined;
}): JSX.Element {
  const { many } = useStore(fleetNouns);
  const { staleSinceMs, identity } = useStore(session);
  const isStale = staleSinceMs !== null;
  const level = checks && verdictOf(checks).level;
  const look = level && LOOKS[isStale && level !== 'outage' ? 'unknown' : level];
  const current = views().get(at.page)?.under ?? at.page;
  return (
    <nav aria-label="Views">
      {[...views()].map(
        ([page, { entry }]) =>
          entry &&
          (page !== 'nodes' || identity?.file === null) && (
            <a key={page} href={href(page)} aria-current={page === current ? 'page' : undefined}>
              {page === 'brokers' ? capitalized(many) : entry}{' '}
              {page === '' && look && <Badge tone={look.tone}>{look.short}</Badge>}
            </a>
          ),
      )}
    </nav>
  );
}

function CurrentView({ at }: { readonly at: Route }): JSX.Element {
  const [error] = useErrorBoundary((thrown) => reportError(thrown)) as [Error | undefined, unknown];
  const Show = views().get(at.page)?.show;
  if (error === undefined && Show !== undefined) return <Show {...at} />;
  if (error === undefined && VIEWS.has(at.page))
    return (
      <Page title="Not allowed" lead="This view needs credentials for the whole cluster.">
        <a href={href('resources')}>See your resources</a>
      </Page>
    );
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
