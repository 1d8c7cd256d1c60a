import type { JSX } from 'preact';
import type { Read } from '../data/query.ts';
import type { Route } from '../data/route.ts';
import { Broker } from '../pages/broker.tsx';
import { Brokers, BROKERS_READS } from '../pages/brokers.tsx';
import { Guide } from '../pages/guide.tsx';
import { History, HISTORY_READS } from '../pages/history.tsx';
import { Levels, LEVELS_READS } from '../pages/levels.tsx';
import { Nodes } from '../pages/nodes.tsx';
import { LimitedOverview, Overview, OVERVIEW_READS } from '../pages/overview.tsx';
import { Plan, PLAN_READS } from '../pages/plan.tsx';
import { Resource } from '../pages/resource.tsx';
import { Resources, RESOURCES_READS } from '../pages/resources.tsx';
import { SearchResults } from '../pages/search.tsx';
import { Shard } from '../pages/shard.tsx';
import { Shards, SHARDS_READS } from '../pages/shards.tsx';
import { WhatIf, WHAT_IF_READS } from '../pages/what-if.tsx';

interface View {
  readonly show: (route: Route) => JSX.Element;
  /** Its name in the navigation, if it has an entry there. */
  readonly entry?: string;
  /** The view whose entry is marked, if it has none. */
  readonly under?: string;
  /** What it reads when it opens without settings. These are read ahead. */
  readonly reads?: readonly Read[];
}

/** By the first part of the address. */
export const VIEWS: ReadonlyMap<string, View> = new Map<string, View>([
  ['', { show: Overview, entry: 'Overview', reads: OVERVIEW_READS }],
  ['resources', { show: Resources, entry: 'Resources', reads: RESOURCES_READS }],
  ['brokers', { show: Brokers, entry: 'Brokers', reads: BROKERS_READS }],
  ['shards', { show: Shards, entry: 'Shards', reads: SHARDS_READS }],
  ['levels', { show: Levels, entry: 'Balance', reads: LEVELS_READS }],
  ['plan', { show: Plan, entry: 'Plan', reads: PLAN_READS }],
  ['what-if', { show: WhatIf, entry: 'What if', reads: WHAT_IF_READS }],
  ['history', { show: History, entry: 'History', reads: HISTORY_READS }],
  ['nodes', { show: Nodes, entry: 'Nodes' }],
  ['resource', { show: Resource, under: 'resources' }],
  ['broker', { show: Broker, under: 'brokers' }],
  ['shard', { show: Shard, under: 'shards' }],
  ['search', { show: SearchResults }],
  ['guide', { show: Guide }],
]);

const FOR_EVERYONE = ['resources', 'resource', 'shards', 'shard', 'broker', 'history', 'search', 'guide'];

/** The views for credentials that are limited to some resources. */
export const LIMITED_VIEWS: ReadonlyMap<string, View> = new Map<string, View>([
  ['', { show: LimitedOverview, entry: 'Overview' }],
  ...[...VIEWS].filter(([page]) => FOR_EVERYONE.includes(page)),
  // Findings link to the workers, which each service's page lists.
  ['brokers', { show: Resources, under: 'resources' }],
]);
