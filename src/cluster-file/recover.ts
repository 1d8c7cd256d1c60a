import {
  chooseNewest,
  compareStrings,
  hasWorkerLabel,
  isServing,
  resourceId,
  shardKey,
  splitShard,
  withMeasures,
  withoutCondition,
  type Assignment,
  type Broker,
  type ClusterFile,
} from '../../placement/model/index.ts';
import { EvenkeelError } from '../errors.ts';
import type { ImportedBroker, ImportedResource } from '../state/index.ts';
import { brokerSchema } from './schema.ts';
import type { StoreReport } from './store-report.ts';

/** A cluster file whose rows say what is on the disks of the brokers. */
export interface RecoveredCluster extends ClusterFile {
  readonly brokers: readonly ImportedBroker[];
  readonly resources: readonly ImportedResource[];
  /** The lineage of the lost cluster, or 0 if no broker knows it. */
  readonly recovers: number;
}

type Copy = StoreReport['content']['logs'][number] & { readonly broker: string };

/** The copies of one creation of a resource, by the number of the shard. */
interface Found {
  readonly createdRevision: number;
  readonly shards: Map<number, Copy[]>;
}

/**
 * Rebuilds a cluster file from an export of any age and the contents of the stopped brokers' disks
 * (docs/guides/recovery.md).
 *
 * @param lost The brokers of the file whose directories are gone.
 * @throws EvenkeelError `invalid_argument` if the reports are incomplete or of two clusters, or if the file
 * has no shard for some records
 */
export function recoverCluster(
  file: ClusterFile,
  reports: readonly StoreReport[],
  lost: readonly string[] = [],
): RecoveredCluster {
  checkComplete(file, reports, lost);
  const recovers = findLineage(reports);
  const found = newestCopies(reports);
  checkCovered(file, found);
  const gone = new Set(lost);
  const rows = new Map(file.assignments.map((row) => [row.shard, withMeasures(withoutLost(row, gone), row)]));
  const resources = file.resources.map((resource) => {
    const stored = found.get(resourceId(resource));
    if (stored === undefined) return resource;
    for (const [number, copies] of stored.shards) {
      const shard = shardKey(resource, number);
      const known = rows.get(shard);
      rows.set(
        shard,
        withMeasures({ shard, ...recoverRow(copies, resource.replicationFactor, known?.leader) }, known),
      );
    }
    return { ...resource, createdRevision: stored.createdRevision };
  });
  const brokers = new Map<string, ImportedBroker>(
    file.brokers.map((row) => [row.id, gone.has(row.id) ? down(row, file.timeMs) : row]),
  );
  for (const { id, content } of reports) {
    const { storeId, starts } = content;
    const row = awaitingRegistration(brokers.get(id) ?? brokerSchema.parse({ id }));
    brokers.set(id, { ...row, storeId, ...(starts > 0 && { starts }) });
  }
  return { ...file, brokers: [...brokers.values()], resources, assignments: [...rows.values()], recovers };
}

function recoverRow(
  copies: readonly Copy[],
  count: number,
  led: string | undefined,
): Omit<Assignment, 'shard'> {
  const chosen = chooseNewest(copies, { count, leader: led });
  if (chosen === null) throw new Error('a shard was found without a copy');
  const { best, replicas, inSync } = chosen;
  const epoch = best.lastEpoch + 1;
  return {
    leader: best.broker,
    replicas,
    inSync,
    generation: epoch,
    epoch,
    state: 'assigning',
    failedMoves: 0,
    move: null,
  };
}

/**
 * Removes the lost brokers from the row of a shard that no report has records for. If only lost brokers were
 * in sync, the row stays as it is, and the shard waits for an operator.
 */
function withoutLost(row: Assignment, lost: ReadonlySet<string>): Assignment {
  const inSync = row.inSync.filter((id) => !lost.has(id));
  const [first] = inSync;
  if (first === undefined || !row.replicas.some((id) => lost.has(id))) return row;
  const { shard, generation, epoch } = row;
  const leader = inSync.includes(row.leader) ? row.leader : first;
  const replicas = row.replicas.filter((id) => !lost.has(id));
  return {
    shard,
    leader,
    replicas,
    inSync,
    generation,
    epoch,
    state: 'assigning',
    failedMoves: 0,
    move: null,
  };
}

/**
 * Returns the copies of each resource's newest creation, keyed by the resource's id. A broker that was down
 * may still have logs of a deleted creation.
 */
function newestCopies(reports: readonly StoreReport[]): Map<string, Found> {
  const found = new Map<string, Found>();
  const copies = reports.flatMap(({ id, content }) => content.logs.map((log) => ({ ...log, broker: id })));
  for (const copy of copies.sort((a, b) => b.resourceRevision - a.resourceRevision)) {
    const { resource, number } = splitShard(copy.shard);
    const newest: Found = found.get(resource) ?? {
      createdRevision: copy.resourceRevision,
      shards: new Map(),
    };
    found.set(resource, newest);
    if (copy.resourceRevision === newest.createdRevision)
      newest.shards.set(number, [...(newest.shards.get(number) ?? []), copy]);
  }
  return found;
}

/**
 * Marks a broker as live, so that one that was down at the export gets the same time to start as the others.
 */
function awaitingRegistration(broker: Broker): Broker {
  if (broker.evicted !== undefined) return broker;
  return { ...withoutCondition(broker), lifecycle: broker.drain ? 'draining' : 'live', downSinceMs: null };
}

/** Marks a lost broker as down, so that it gets no shards until it registers. */
function down(broker: Broker, timeMs: number | undefined): Broker {
  if (!isServing(broker)) return broker;
  return { ...withoutCondition(broker), lifecycle: 'down', downSinceMs: timeMs ?? broker.registeredAtMs };
}

function checkComplete(file: ClusterFile, reports: readonly StoreReport[], lost: readonly string[]): void {
  const named = new Set<string>();
  for (const id of [...reports.map((report) => report.id), ...lost]) {
    if (named.has(id)) throw invalid(`broker ${id} is named twice: give it one report, or name it as lost`);
    named.add(id);
  }
  const missing = file.brokers.flatMap(({ id, labels }) =>
    named.has(id) || hasWorkerLabel(labels) ? [] : [id],
  );
  if (missing.length === 0) return;
  throw invalid(
    `no report of ${missing.join(', ')}, which may have the last copy of a record: add it, or give --lost ${missing.join(' ')}`,
  );
}

function findLineage(reports: readonly StoreReport[]): number {
  const [first, ...rest] = reports.filter(({ content }) => content.lineage !== null);
  const other = rest.find(({ content }) => content.lineage !== first?.content.lineage);
  if (other === undefined) return first?.content.lineage ?? 0;
  throw invalid(
    `brokers ${first?.id} and ${other.id} last belonged to different clusters: check that each report is of the right directory. ` +
      'If one never joined after an earlier recovery, it may have the last copy of a record: see docs/guides/recovery.md',
  );
}

/**
 * Throws if the disks have records of shards that the file lacks. The operator must then give the number of
 * shards, since disks do not show empty shards and that number decides where keys go.
 */
function checkCovered(file: ClusterFile, found: ReadonlyMap<string, Found>): void {
  const counts = new Map(file.resources.map((resource) => [resourceId(resource), resource.shards]));
  const lacking = [...found].flatMap(([id, { shards }]) => {
    const least = 1 + shards.keys().reduce((most, number) => Math.max(most, number));
    return least > (counts.get(id) ?? 0) ? [`${id} (${least} shards or more)`] : [];
  });
  if (lacking.length === 0) return;
  throw invalid(
    `brokers have records of shards that the file lacks: add or enlarge ${lacking.sort(compareStrings).join(', ')} in its "resources"`,
  );
}

function invalid(message: string): EvenkeelError {
  return new EvenkeelError('invalid_argument', message);
}
