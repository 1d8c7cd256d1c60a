import { FIRST_CLUSTER_VERSION } from '../../../placement/model/features.ts';
import { EvenkeelError, newerFormat } from '../../errors.ts';
import { ClusterState } from '../cluster-state.ts';
import { asInteger, Fields } from '../read/fields.ts';
import type { Header } from '../header.ts';
import {
  readAssignmentBlock,
  readAssignmentRow,
  readBrokerRow,
  readEvent,
  readHistoryRow,
  readLayout,
  readLayoutPart,
  readOrigin,
  readPolicy,
  readResourceRow,
  readStagedPart,
  readStop,
  readTokenRow,
} from '../read/rows.ts';
import { readResult } from '../read/result.ts';
import { hashAssignment, hashAssignments } from '../hash/rows.ts';
import { atOnce, SequenceReader, type Steps } from './sequence-reader.ts';
import type { AnswerRow, SessionRow } from '../tables/sessions.ts';
import { SNAPSHOT_KEYS, SNAPSHOT_VERSION, snapshotParts } from './parts.ts';
import type { LayoutPart } from '../types.ts';

/** How many rows one step of `decodeInSteps` loads, which takes about 4 ms. */
export const ROWS_PER_STEP = 200;
/** The oldest format that is still read. It has one map for each assignment instead of blocks of columns. */
const OLDEST_VERSION = 2;

/** Encodes the whole state at once (`snapshotParts`). */
export function encodeSnapshot(state: ClusterState): Uint8Array {
  const parts: Uint8Array[] = [];
  const iterator = snapshotParts(state);
  for (let next = iterator.next(); next.done !== true; next = iterator.next()) parts.push(next.value);
  return new Uint8Array(Buffer.concat(parts));
}

/**
 * Decodes a snapshot at once.
 *
 * @throws EvenkeelError `corrupt` if the snapshot is damaged; `newer_format`
 */
export function decodeSnapshot(data: Uint8Array): ClusterState {
  return atOnce(decodeInSteps(), data);
}

/**
 * Decodes a snapshot chunk by chunk, a few rows in each step.
 *
 * @throws EvenkeelError `corrupt` if the snapshot is damaged; `newer_format`
 */
export function* decodeInSteps(): Steps<ClusterState> {
  try {
    return yield* decode(new SequenceReader());
  } catch (error) {
    if (error instanceof EvenkeelError && error.code !== 'protocol_error') throw error;
    const what = error instanceof Error ? error.message : 'unreadable';
    throw new EvenkeelError('corrupt', `the snapshot of the state cannot be read: ${what}`);
  }
}

function* decode(reader: SequenceReader): Steps<ClusterState> {
  const keys = yield* reader.mapHeader();
  yield* key(reader, 'version');
  const version = asInteger(yield* reader.value(), 'snapshot.version');
  if (version > SNAPSHOT_VERSION) throw newerFormat('the snapshot', version, SNAPSHOT_VERSION);
  if (version < OLDEST_VERSION)
    throw new Error(`it has format ${version}, which only the migration of a directory reads`);
  const hasHistory = keys === SNAPSHOT_KEYS + 2;
  const hasTokens = hasHistory || keys === SNAPSHOT_KEYS + 1;
  if (keys !== SNAPSHOT_KEYS && !hasTokens) throw new Error(`it is not a map of ${SNAPSHOT_KEYS} keys`);
  const state = new ClusterState();
  yield* key(reader, 'header');
  const header = readHeader(new Fields(yield* reader.value(), 'snapshot.header'));
  yield* list(reader, 'brokers', (item, at) => state.loadBroker(readBrokerRow(item, at)));
  yield* list(reader, 'resources', (item, at) => state.loadResource(readResourceRow(item, at)));
  yield* assignments(reader, version, state);
  const loadPart = (part: LayoutPart): unknown => state.layoutParts.put(part.part, part);
  yield* list(reader, 'layoutParts', (item, at) => loadPart(readLayoutPart(item, at)), 1);
  yield* list(reader, 'sessions', (item, at) => state.sessions.load(readSession(item, at)));
  yield* list(reader, 'answers', (item, at) => state.sessions.loadAnswer(readAnswer(item, at)));
  // Staged import parts are loaded one in each step, since each has about a thousand rows.
  yield* list(reader, 'imports', (item, at) => state.imports.load(readStagedPart(item, at)), 1);
  if (hasTokens) {
    yield* list(reader, 'tokens', (item, at) => {
      const row = readTokenRow(item, at);
      state.tokenTable.put(row.id, row);
    });
  }
  if (hasHistory) yield* list(reader, 'history', (item, at) => state.history.add(readHistoryRow(item, at)));
  yield* reader.end();
  state.loadHeader(header);
  return state;
}

function assignments(reader: SequenceReader, version: number, state: ClusterState): Steps<void> {
  const loadRow = (item: unknown, path: string): void => {
    const row = readAssignmentRow(item, path);
    state.loadAssignments([row], hashAssignment(row));
  };
  const loadBlock = (item: unknown, path: string): void => {
    const { rows, columns } = readAssignmentBlock(item, path);
    state.loadAssignments(rows, hashAssignments(columns, rows.length));
  };
  return version === OLDEST_VERSION
    ? list(reader, 'assignments', loadRow)
    : list(reader, 'assignments', loadBlock, 1);
}

function* list(
  reader: SequenceReader,
  name: string,
  load: (item: unknown, path: string) => void,
  rowsPerStep = ROWS_PER_STEP,
): Steps<void> {
  yield* key(reader, name);
  const length = yield* reader.arrayHeader();
  for (let from = 0; from < length; from += rowsPerStep) {
    let at = from;
    yield* reader.values(Math.min(rowsPerStep, length - from), (item) => {
      load(item, `snapshot.${name}[${at}]`);
      at += 1;
    });
    yield 'turn';
  }
}

function* key(reader: SequenceReader, name: string): Steps<void> {
  const found = yield* reader.value();
  if (found !== name) throw new Error(`"${name}" was expected, not ${JSON.stringify(found)}`);
}

function readHeader(f: Fields): Header {
  const hashAt = f.fields('hashAt');
  const header: Header = {
    appliedIndex: f.integer('appliedIndex'),
    revision: f.integer('revision'),
    timeMs: f.integer('timeMs'),
    policy: f.read('policy', readPolicy),
    policyRevision: f.integer('policyRevision'),
    firstRegisteredAtMs: f.nullable('firstRegisteredAtMs', (key) => f.integer(key)),
    maxGeneration: f.integer('maxGeneration'),
    layout: f.nullable('layout', (key) => f.read(key, readLayout)),
    events: f.list('events', readEvent),
    stops: f.has('stops') ? f.list('stops', readStop) : [],
    incarnationFloor: f.integer('incarnationFloor'),
    origin: f.has('origin') ? f.read('origin', readOrigin) : {},
    clusterVersion: f.has('clusterVersion') ? f.integer('clusterVersion') : FIRST_CLUSTER_VERSION,
    longLeasesUntilMs: f.has('longLeasesUntilMs') ? f.integer('longLeasesUntilMs') : 0,
    longestLeaseMs: f.has('longestLeaseMs') ? f.integer('longestLeaseMs') : 0,
    hashAt: { index: hashAt.integer('index'), hash: hashAt.string('hash') },
  };
  hashAt.end();
  f.end();
  return header;
}

function readSession(value: unknown, path: string): SessionRow {
  const f = new Fields(value, path);
  const row: SessionRow = {
    session: f.integer('session'),
    lastUsedIndex: f.integer('lastUsedIndex'),
    floor: f.integer('floor'),
    ...(f.has('owner') && { owner: f.string('owner') }),
  };
  f.end();
  return row;
}

function readAnswer(value: unknown, path: string): AnswerRow {
  const f = new Fields(value, path);
  const row: AnswerRow = {
    session: f.integer('session'),
    n: f.integer('n'),
    result: readResult(f.take('result'), `${path}.result`),
  };
  f.end();
  return row;
}
