import { splitShard } from '../../../placement/model/index.ts';
import type { Command, CommandEnvelope } from '../../command/index.ts';
import type { ClusterState, HistoryRow, Phrase } from '../../state/index.ts';
import { cut, done, type Outcome, type Sliced } from '../outcome.ts';
import { FINDS_PER_WRITE } from '../row.ts';
import { finishedDrains } from './drains.ts';
import type { AppliedCommand, Fact, Recorder } from './fact.ts';
import { RECORDERS } from './recorders.ts';
import { stopChanges } from './stops.ts';

/** The most events that one entry adds to the history. One more event, `omitted`, counts the rest. */
export const MAX_EVENTS_PER_ENTRY = 500;
/** The most shards, and the most brokers, that one event names. */
export const MAX_NAMED = 100;
/** A longer `detail`, `because` or `by` is cut. */
export const MAX_TEXT_CHARS = 400;

/** One empty list that all events share, since events stay in memory for long. */
const NONE: readonly never[] = [];

interface Group {
  readonly fact: Fact;
  readonly resource: string | null;
  readonly shards: number[];
}

/**
 * Adds the events of the entry being applied to the history, and returns them. They are all added in the last slice,
 * so readers never see a part of them.
 */
export function* record(
  state: ClusterState,
  { command, wallMs, by }: CommandEnvelope,
  value: unknown,
): Sliced<HistoryRow[]> {
  const { changes, history, revision, timeMs } = state;
  const recorder = RECORDERS[command.type] as Recorder<Command['type']> | null;
  // An entry without wall time was written before the history existed. Some members have it only in a
  // snapshot, so no member may record it.
  if (wallMs === undefined || recorder === null || revision !== state.appliedIndex) return [];
  const groups = yield* grouped(factsOf(recorder, { command, value, changes, state }));
  const rows = groups.map(({ fact, resource, shards }, i) => ({
    id: history.lastId + 1 + i,
    revision,
    timeMs,
    wallMs,
    event: fact.event,
    by: by === undefined ? null : cut(by, MAX_TEXT_CHARS),
    brokers: fact.brokers?.slice(0, MAX_NAMED) ?? NONE,
    resource,
    shards: shards.length === 0 ? NONE : shards,
    detail: stored(fact.detail),
    because: stored(fact.because),
  }));
  for (const row of rows) history.add(row);
  return rows;
}

/** Applies `noteGroup`, whose only effect is its event in the history. */
export function noteGroup(state: ClusterState): Outcome {
  state.markRevision();
  return done({});
}

export function stored(phrase: Phrase | undefined): readonly string[] {
  if (phrase === undefined) return NONE;
  const texts: string[] = [];
  let left = MAX_TEXT_CHARS;
  for (const value of phrase) {
    if (left <= 0) break;
    const text = String(value);
    texts.push(cut(text, left));
    left -= text.length + 1;
  }
  // The array is copied to drop its spare capacity, since it stays in memory for long.
  return texts.slice();
}

function* factsOf<T extends Command['type']>(
  recorder: Recorder<T>,
  applied: AppliedCommand<T>,
): Iterable<Fact> {
  yield* recorder(applied);
  // A rename only changes the resource's name in its pauses and cancellations, which is not worth an event.
  if (applied.command.type !== 'renameResource') yield* stopChanges(applied);
  yield* finishedDrains(applied);
}

function* grouped(facts: Iterable<Fact>): Sliced<Group[]> {
  const groups: Group[] = [];
  let open: Map<string, Group> | undefined;
  let seen = 0;
  let omitted = 0;
  for (const fact of facts) {
    if (++seen % FINDS_PER_WRITE === 0) yield;
    const shard = fact.shard === undefined ? null : splitShard(fact.shard);
    const key = shard && `${shard.resource} ${fact.event} ${fact.detail?.join()} ${fact.because?.join()}`;
    let group = key === null ? undefined : open?.get(key);
    if (group === undefined || group.shards.length === MAX_NAMED) {
      if (groups.length === MAX_EVENTS_PER_ENTRY) {
        omitted++;
        continue;
      }
      group = { fact, resource: shard?.resource ?? fact.resource ?? null, shards: [] };
      groups.push(group);
      if (key !== null) (open ??= new Map()).set(key, group);
    }
    if (shard !== null) group.shards.push(shard.number);
  }
  if (omitted === 0) return groups;
  const detail = ['omitted', omitted] as const;
  return [...groups, { fact: { event: 'omitted', detail }, resource: null, shards: [] }];
}
