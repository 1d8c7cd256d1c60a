import {
  clusterFile,
  planFile,
  resourceEvent,
  resourceKey,
  splitShard,
  type ClusterFile,
  type Plan,
  type Policy,
} from '../../placement/index.ts';
import type { AdminClient } from '../client/index.ts';
import { readClusterFile } from '../cluster-file/index.ts';
import type { ResourceChangeItem } from '../wire/index.ts';
import type { Session } from './cluster-command.ts';
import { exportCluster } from './import-export.ts';
import { knownResources } from './known-names.ts';
import { findingsLines, layoutText } from './plan-text.ts';

/** In a larger cluster only a dry run waits for the export and the layout. */
const MAX_SHARDS_UNASKED = 20_000;

/** Changes that are not written yet. */
export interface Intent {
  readonly changes?: readonly ResourceChangeItem[];
  readonly policy?: Policy | undefined;
}

/** The layout that would follow a change, and what it could not do. */
export type Price = Pick<Plan, 'layout' | 'unplaceable' | 'conflicts'>;

/** Plans an export with the changes, in this process. Returns `null` if they do not concern placement. */
export async function priceOf(client: AdminClient, intent: Intent): Promise<Price | null> {
  const matters = intent.changes?.some(
    ({ before, after }) => after === null || resourceEvent(before ?? undefined, after) !== null,
  );
  if (matters === false) return null;
  const file = readClusterFile(await exportCluster(client), 'the export', { fresh: true });
  const { layout, unplaceable, conflicts } = planFile(changed(file, intent));
  return { layout, unplaceable, conflicts };
}

export function priceLines(price: Price | null): string[] {
  if (price === null) return [];
  const moves =
    price.layout === null ? [] : [layoutText({ ...price.layout, because: [] }, 'the next layout')];
  return [...moves, ...findingsLines({ ...price, waiting: [], unspread: [] })];
}

/** Prints the price on stderr, before the change is written. */
export async function statePrice({ client, environment }: Session, intent: Intent): Promise<void> {
  const resources = [
    ...(await knownResources(client)),
    ...(intent.changes ?? []).flatMap(({ before, after }) => (before === null ? (after ?? []) : [])),
  ];
  const isLarge = resources.reduce((sum, { shards }) => sum + shards, 0) > MAX_SHARDS_UNASKED;
  const lines = isLarge
    ? ['`evenkeel placement plan` will show the moves and conflicts']
    : priceLines(await priceOf(client, intent));
  for (const line of lines) environment.note(`${line}\n`);
}

function changed(file: ClusterFile, { changes = [], policy = file.policy }: Intent): ClusterFile {
  const resources = new Map(file.resources.map((row) => [resourceKey(row), row]));
  for (const { resource, after } of changes) {
    if (after === null) resources.delete(resource);
    else resources.set(resource, after);
  }
  const assignments = file.assignments.filter(({ shard }) => resources.has(splitShard(shard).resource));
  return clusterFile({ ...file, resources: resources.values(), assignments, policy });
}
