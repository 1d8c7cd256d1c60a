import { RaftInvariantError } from '../errors.ts';
import type { Configuration, MemberId, MemberRecord } from '../types.ts';

/** One change to the membership: add a member, change its role or its record, or remove it. */
export interface ConfigurationChange {
  readonly type: 'addVoter' | 'addLearner' | 'remove' | 'update';
  readonly id: MemberId;
  /**
   * Replaces the member's record in the configuration. A new member needs one. A record with another
   * directory replaces a lost member, and the type must then be `addLearner`.
   */
  readonly record?: MemberRecord;
}

/** The membership change is not allowed. The message tells the operator why. */
export class ConfigurationRefusal extends Error {}

function byId(ids: Iterable<MemberId>): MemberId[] {
  return [...new Set(ids)].sort((a, b) => (a < b ? -1 : a > b ? 1 : 0));
}

export function isJoint(configuration: Configuration): boolean {
  return configuration.outgoing.length > 0;
}

export function isVoter(configuration: Configuration, id: MemberId): boolean {
  return configuration.voters.includes(id) || configuration.outgoing.includes(id);
}

/** The configuration of a new group, in which every member votes. */
export function newGroup(members: Readonly<Record<MemberId, Omit<MemberRecord, 'promote'>>>): Configuration {
  const records = Object.entries(members).map(([id, place]) => [id, { ...place, promote: true }]);
  return { ...NO_MEMBERS, voters: byId(Object.keys(members)), members: Object.fromEntries(records) };
}

/** The configuration of a member that joins a group: it learns from the log who votes. */
export const NO_MEMBERS: Configuration = {
  voters: [],
  outgoing: [],
  learners: [],
  learnersNext: [],
  members: {},
  removed: [],
};

/**
 * Whether the member votes with this data directory. A member that came back with an empty one finds itself
 * as a voter in old configurations, and must not act on them (hazard 30).
 */
export function votesWith(configuration: Configuration, id: MemberId, directory: string): boolean {
  return isVoter(configuration, id) && configuration.members[id]?.directory === directory;
}

/** Every member the leader replicates to, sorted by id. */
export function membersOf(configuration: Configuration): MemberId[] {
  const { voters, outgoing, learners, learnersNext } = configuration;
  return byId([...voters, ...outgoing, ...learners, ...learnersNext]);
}

interface Draft {
  readonly voters: Set<MemberId>;
  readonly outgoing: ReadonlySet<MemberId>;
  readonly learners: Set<MemberId>;
  readonly learnersNext: Set<MemberId>;
  readonly members: Map<MemberId, MemberRecord>;
  readonly removed: Set<MemberId>;
}

function beginDraft(configuration: Configuration, outgoing: readonly MemberId[]): Draft {
  return {
    voters: new Set(configuration.voters),
    outgoing: new Set(outgoing),
    learners: new Set(configuration.learners),
    learnersNext: new Set(configuration.learnersNext),
    members: new Map(Object.entries(configuration.members)),
    removed: new Set(configuration.removed),
  };
}

function applyChange(draft: Draft, { type, id, record }: ConfigurationChange): void {
  if (record !== undefined) draft.members.set(id, record);
  if (type === 'update') return;
  draft.voters.delete(id);
  draft.learners.delete(id);
  draft.learnersNext.delete(id);
  if (type === 'addVoter') draft.voters.add(id);
  // An outgoing voter keeps its vote until the joint configuration ends, so it cannot be a learner yet.
  if (type === 'addLearner') (draft.outgoing.has(id) ? draft.learnersNext : draft.learners).add(id);
  if (type === 'remove') draft.removed.add(id);
  else draft.removed.delete(id);
}

function finish(draft: Draft): Configuration {
  if (draft.voters.size === 0) throw new ConfigurationRefusal('the change would remove all voters');
  const next = {
    voters: byId(draft.voters),
    outgoing: byId(draft.outgoing),
    learners: byId(draft.learners),
    learnersNext: byId(draft.learnersNext),
    removed: byId(draft.removed),
  };
  for (const id of [...next.learners, ...next.learnersNext]) {
    if (next.voters.includes(id)) throw new RaftInvariantError(`${id} is both a voter and a learner`);
  }
  for (const id of next.learners) {
    if (next.outgoing.includes(id))
      throw new RaftInvariantError(`${id} is both a learner and an outgoing voter`);
  }
  return { ...next, members: recordsOf(draft.members, membersOf({ ...next, members: {} })) };
}

function recordsOf(
  records: ReadonlyMap<MemberId, MemberRecord>,
  ids: readonly MemberId[],
): Configuration['members'] {
  const kept = ids.flatMap((id): [MemberId, MemberRecord][] => {
    const record = records.get(id);
    return record === undefined ? [] : [[id, record]];
  });
  return Object.fromEntries(kept);
}

/**
 * Changes at most one voter. That needs no joint step, because old and new majorities overlap (thesis,
 * section 4.1).
 */
export function simpleChange(
  configuration: Configuration,
  changes: readonly ConfigurationChange[],
): Configuration {
  if (isJoint(configuration))
    throw new ConfigurationRefusal('a joint configuration must be left before another change');
  const draft = beginDraft(configuration, []);
  for (const change of changes) applyChange(draft, change);
  const next = finish(draft);
  const changed =
    next.voters.filter((id) => !configuration.voters.includes(id)).length +
    configuration.voters.filter((id) => !next.voters.includes(id)).length;
  if (changed > 1)
    throw new ConfigurationRefusal('more than one voter changes: a joint configuration is needed');
  return next;
}

/** The first half of a change of any size: from here on, both majorities must agree (paper, section 6). */
export function enterJoint(
  configuration: Configuration,
  changes: readonly ConfigurationChange[],
): Configuration {
  if (isJoint(configuration)) throw new ConfigurationRefusal('the configuration is already joint');
  if (configuration.voters.length === 0)
    throw new ConfigurationRefusal('a configuration without voters cannot become joint');
  const draft = beginDraft(configuration, configuration.voters);
  for (const change of changes) applyChange(draft, change);
  return finish(draft);
}

/** The second half: drops the outgoing voters and turns the demoted ones into learners. */
export function leaveJoint(configuration: Configuration): Configuration {
  if (!isJoint(configuration)) throw new ConfigurationRefusal('the configuration is not joint');
  const { learners, learnersNext, members } = configuration;
  const next = {
    ...configuration,
    outgoing: [],
    learners: byId([...learners, ...learnersNext]),
    learnersNext: [],
  };
  return { ...next, members: recordsOf(new Map(Object.entries(members)), membersOf(next)) };
}

/** Makes a simple change if at most one voter changes, otherwise a joint one. */
export function nextConfiguration(
  configuration: Configuration,
  changes: readonly ConfigurationChange[],
): Configuration {
  const target = leaveJoint(enterJoint(configuration, changes));
  const moved = [...target.voters, ...configuration.voters].filter(
    (id) => target.voters.includes(id) !== configuration.voters.includes(id),
  );
  return moved.length > 1 ? enterJoint(configuration, changes) : simpleChange(configuration, changes);
}

/** Encodes a configuration: JSON with sorted ids. Entries, snapshots and refusals carry it. */
export function encodeConfiguration(configuration: Configuration): Uint8Array {
  const { voters, outgoing, learners, learnersNext, members, removed } = configuration;
  return new TextEncoder().encode(
    JSON.stringify({ voters, outgoing, learners, learnersNext, members, removed }),
  );
}

/** @throws RaftInvariantError if the bytes are not an encoded configuration */
export function decodeConfiguration(data: Uint8Array): Configuration {
  const parsed = parsedObject(data);
  const ids = (key: keyof Configuration): MemberId[] => {
    const list = parsed[key];
    if (!Array.isArray(list) || !list.every((id): id is MemberId => typeof id === 'string'))
      throw malformed(`the field ${key} is not a list of ids`);
    return list;
  };
  return {
    voters: ids('voters'),
    outgoing: ids('outgoing'),
    learners: ids('learners'),
    learnersNext: ids('learnersNext'),
    members: Object.fromEntries(
      Object.entries(asObject(parsed['members'], 'members')).map(([id, record]) => [
        id,
        recordOf(record, id),
      ]),
    ),
    removed: ids('removed'),
  };
}

function recordOf(value: unknown, id: MemberId): MemberRecord {
  const { directory, address, promote } = asObject(value, id);
  if (typeof directory !== 'string' || typeof address !== 'string' || typeof promote !== 'boolean')
    throw malformed(`the record of ${id} lacks its directory, address or role`);
  return { directory, address, promote };
}

function parsedObject(data: Uint8Array): Readonly<Record<string, unknown>> {
  try {
    return asObject(JSON.parse(new TextDecoder().decode(data)), 'whole');
  } catch (error) {
    if (error instanceof RaftInvariantError) throw error;
    throw malformed('it is not JSON');
  }
}

function asObject(value: unknown, what: string): Readonly<Record<string, unknown>> {
  if (typeof value !== 'object' || value === null) throw malformed(`the field ${what} is not an object`);
  return value as Readonly<Record<string, unknown>>;
}

function malformed(why: string): RaftInvariantError {
  return new RaftInvariantError(`a configuration is malformed: ${why}`);
}
