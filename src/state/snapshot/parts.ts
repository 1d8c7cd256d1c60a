import { hasFeature, NEWEST_CLUSTER_VERSION } from '../../../placement/model/features.ts';
import { compareStrings, resourceKey } from '../../../placement/model/index.ts';
import { encodeStored } from '../../platform/encoding/msgpack.ts';
import type { ClusterState } from '../cluster-state.ts';
import { createColumnWriter } from './columns.ts';
import type { Header } from '../header.ts';
import type { Plain } from '../hash/hash.ts';
import { canonicalHistory } from '../tables/history.ts';
import type { HistoryRow } from '../tables/history-row.ts';
import {
  canonicalBroker,
  canonicalHeader,
  canonicalResource,
  canonicalStagedPart,
  canonicalValue,
} from '../hash/rows.ts';
import { inShardOrder } from '../tables/shard-order.ts';
import { assignmentRowFields, type AssignmentRow, type LayoutPart } from '../types.ts';

/** The newest snapshot format. A member refuses a snapshot of a later one. */
export const SNAPSHOT_VERSION = NEWEST_CLUSTER_VERSION;
/** The format at cluster versions 2 to 5. Later versions each have the format of their own number. */
const SHARED_FORMAT = 4;
/** The format at the first cluster version, whose members read no later one. Its header lacks `clusterVersion`. */
const FIRST_CLUSTER_FORMAT = 3;
/**
 * How many keys every snapshot has. `tokens` and `history` follow them, up to the last of the two that has
 * rows.
 */
export const SNAPSHOT_KEYS = 9;

/** How many rows one part has, which takes about 2 ms to encode. */
const ROWS_PER_PART = 500;
const NOTHING = new Uint8Array(0);

const assignmentColumns = createColumnWriter(assignmentRowFields);

/**
 * Encodes the whole state as one MessagePack map, in parts. Members that have applied the same log get the same
 * bytes. The state may change between two parts: the rows are immutable and listed at the start.
 */
export function snapshotParts(state: ClusterState): Iterator<Uint8Array> {
  return encodeRows(captureRows(state));
}

export function captureRows(state: ClusterState): Captured {
  return {
    header: state.header,
    history: state.history.list(),
    tokens: [...state.tokens.values()],
    brokers: [...state.brokers.values()],
    resources: [...state.resources.values()],
    assignments: state.assignments.list(),
    layoutParts: [...state.layoutParts.rows.values()],
    sessions: [...state.sessions.rows.values()],
    answers: [...state.sessions.answers.values()],
    imports: [...state.imports.parts.values()],
  };
}

/** The rows of a state at one moment. */
export interface Captured {
  readonly header: Header;
  readonly history: HistoryRow[];
  readonly tokens: Row<ClusterState['tokens']>[];
  readonly brokers: Row<ClusterState['brokers']>[];
  readonly resources: Row<ClusterState['resources']>[];
  readonly assignments: AssignmentRow[];
  readonly layoutParts: LayoutPart[];
  readonly sessions: Row<ClusterState['sessions']['rows']>[];
  readonly answers: Row<ClusterState['sessions']['answers']>[];
  readonly imports: Row<ClusterState['imports']['parts']>[];
}

type Row<Table> = Table extends ReadonlyMap<unknown, infer R> ? R : never;

function formatOf(cluster: Header): number {
  if (hasFeature(cluster, 'numberedSnapshots')) return cluster.clusterVersion;
  return hasFeature(cluster, 'storedVersion') ? SHARED_FORMAT : FIRST_CLUSTER_FORMAT;
}

export function* encodeRows(rows: Captured): Generator<Uint8Array, void> {
  const { brokers, resources, sessions, answers, imports, tokens, history } = rows;
  const keys = SNAPSHOT_KEYS + 1 + [tokens, history].findLastIndex(({ length }) => length > 0);
  yield joined([
    mapHeader(keys),
    ...['version', formatOf(rows.header), 'header', canonicalHeader(rows.header)].map(packed),
  ]);
  brokers.sort((x, y) => compareStrings(x.id, y.id));
  yield* list('brokers', brokers, canonicalBroker);
  const keyed = resources.map((row) => ({ key: resourceKey(row), row }));
  keyed.sort((x, y) => compareStrings(x.key, y.key));
  yield* list('resources', keyed, ({ row }) => canonicalResource(row));
  yield* list('assignments', inBlocks(yield* byShard(rows.assignments)), assignmentColumns, 1);
  rows.layoutParts.sort((x, y) => x.part - y.part);
  yield* list('layoutParts', rows.layoutParts, canonicalValue, 1);
  // The sessions are sorted by last use, as `Sessions.load` needs them.
  sessions.sort((x, y) => x.lastUsedIndex - y.lastUsedIndex);
  yield* list('sessions', sessions, canonicalValue);
  answers.sort((x, y) => x.session - y.session || x.n - y.n);
  yield* list('answers', answers, canonicalValue);
  imports.sort((x, y) => x.firstIndex - y.firstIndex || x.part - y.part);
  // Each staged import part gets a snapshot part of its own, since it has about a thousand rows.
  yield* list('imports', imports, canonicalStagedPart, 1);
  tokens.sort((x, y) => compareStrings(x.id, y.id));
  if (keys > SNAPSHOT_KEYS) yield* list('tokens', tokens, canonicalValue);
  if (history.length > 0) yield* list('history', history, canonicalHistory);
}

/** Sorts the rows by shard in steps. It yields an empty part after each step, so that other work can run. */
function* byShard(rows: readonly AssignmentRow[]): Generator<Uint8Array, AssignmentRow[]> {
  const steps = inShardOrder(rows);
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
    yield NOTHING;
  }
}

function inBlocks<Row>(rows: readonly Row[]): Row[][] {
  const length = Math.ceil(rows.length / ROWS_PER_PART);
  return Array.from({ length }, (_, n) => rows.slice(n * ROWS_PER_PART, (n + 1) * ROWS_PER_PART));
}

function* list<Row>(
  key: string,
  rows: readonly Row[],
  canonical: (row: Row) => Plain,
  rowsPerPart = ROWS_PER_PART,
): Generator<Uint8Array, void> {
  yield joined([packed(key), arrayHeader(rows.length)]);
  for (let at = 0; at < rows.length; at += rowsPerPart) {
    yield joined(rows.slice(at, at + rowsPerPart).map((row) => packed(canonical(row))));
  }
}

function packed(value: Plain): Uint8Array {
  return encodeStored(value);
}

/** Joins the parts into a new array, since the packer reuses its buffer. */
function joined(parts: readonly Uint8Array[]): Uint8Array {
  return new Uint8Array(Buffer.concat(parts));
}

/** Returns the header of a MessagePack `fixmap`. */
function mapHeader(size: number): Uint8Array {
  return Uint8Array.of(0x80 | size);
}

/** Returns the header of a MessagePack `array 32`, which is used for every length. */
function arrayHeader(length: number): Uint8Array {
  const bytes = new Uint8Array(5);
  bytes[0] = 0xdd;
  new DataView(bytes.buffer).setUint32(1, length);
  return bytes;
}
