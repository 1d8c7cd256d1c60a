import {
  decodeConfiguration,
  encodeConfiguration,
  type Configuration,
  type Entry,
  type EntryKind,
  type MemberId,
  type Message,
  type Snapshot,
} from '../../../raft/index.ts';
import { messageOf } from '../../platform/thrown.ts';
import { malformed, type MsgpackReader } from './msgpack-reader.ts';
import type { MsgpackWriter } from './msgpack-writer.ts';

/** Limits of what a peer may send. */
export const MAX_MEMBER_ID_BYTES = 128;
export const MAX_PEER_ENTRY_BYTES = 4 * 1024 * 1024;
export const MAX_ENTRIES_PER_APPEND = 16_384;
const MAX_UINT32 = 0xffff_ffff;
/**
 * The largest encoded configuration. The ids of removed members stay in it for ever, and this is room for
 * thousands.
 */
export const MAX_CONFIGURATION_BYTES = 1024 * 1024;

/**
 * A message on the wire is an array that begins with the position of its type in this list. Add new types at the end.
 */
const TYPES: readonly Message['type'][] = [
  'preVote',
  'preVoteReply',
  'vote',
  'voteReply',
  'append',
  'appendReply',
  'heartbeat',
  'heartbeatReply',
  'readIndex',
  'readIndexReply',
  'snapshot',
  'timeoutNow',
  'mayReplace',
];
const TYPE_CODES = new Map(TYPES.map((type, code) => [type, code]));
/** How many values each type has after its code and term. */
const FIELDS: Readonly<Record<Message['type'], number>> = {
  preVote: 2,
  preVoteReply: 1,
  vote: 3,
  voteReply: 1,
  append: 4,
  appendReply: 5,
  heartbeat: 2,
  heartbeatReply: 1,
  readIndex: 1,
  readIndexReply: 2,
  snapshot: 5,
  timeoutNow: 2,
  mayReplace: 0,
};
/** The last value of a padded pre-vote or reply. It is larger than a jumbo frame. */
const PADDING = new Uint8Array(16 * 1024);
const MOST_FIELDS = Math.max(...Object.values(FIELDS));
const KINDS: readonly EntryKind[] = ['noop', 'command', 'config'];
/** How many values one entry has. They are in one flat list, and an entry's index follows from its position. */
const ENTRY_FIELDS = 3;

/** Writes one message without `from` and `to`, which the frame has once. */
export function writeMessage(writer: MsgpackWriter, message: Message): void {
  switch (message.type) {
    case 'preVote':
      head(writer, message);
      writer.uint(message.lastIndex);
      writer.uint(message.lastTerm);
      if (isPadded(message)) writer.bytes(PADDING);
      return;
    case 'vote':
      head(writer, message);
      writer.uint(message.lastIndex);
      writer.uint(message.lastTerm);
      writer.boolean(message.transfer);
      return;
    case 'preVoteReply':
    case 'voteReply':
      head(writer, message);
      writer.boolean(message.granted);
      if (isPadded(message)) writer.bytes(PADDING);
      return;
    case 'append':
      head(writer, message);
      writer.uint(message.prevIndex);
      writer.uint(message.prevTerm);
      writer.uint(message.commit);
      writeEntries(writer, message.entries, message.prevIndex);
      return;
    case 'appendReply':
      head(writer, message);
      writer.boolean(message.success);
      writer.uint(message.index);
      writer.uint(message.hintIndex);
      writer.uint(message.hintTerm);
      writer.boolean(message.lost);
      return;
    case 'heartbeat':
      head(writer, message);
      writer.uint(message.commit);
      writer.uint(message.round);
      return;
    case 'heartbeatReply':
      head(writer, message);
      writer.uint(message.round);
      return;
    case 'readIndex':
      head(writer, message);
      writer.uint(message.token);
      return;
    case 'readIndexReply':
      head(writer, message);
      writer.uint(message.token);
      if (message.index === null) writer.nil();
      else writer.uint(message.index);
      return;
    case 'snapshot':
      head(writer, message);
      writeSnapshot(writer, message.snapshot);
      return;
    case 'timeoutNow':
      head(writer, message);
      writer.uint(message.lastIndex);
      writer.uint(message.round);
      return;
    case 'mayReplace':
      head(writer, message);
      return;
  }
}

/** Reads one message. Throws `protocol_error` for everything that `writeMessage` would not write. */
export function readMessage(reader: MsgpackReader, from: MemberId, to: MemberId): Message {
  const count = reader.array(2 + MOST_FIELDS);
  if (count < 2) throw malformed('a message has no type or term');
  const type = TYPES[reader.uint()];
  if (type === undefined) throw malformed('the type of a message is not known');
  const hasPadding = (type === 'preVote' || type === 'preVoteReply') && count === 3 + FIELDS[type];
  if (count !== 2 + FIELDS[type] && !hasPadding)
    throw malformed(`a message of type ${type} has ${count} values, not ${2 + FIELDS[type]}`);
  const message = readFields(reader, type, { from, to, term: reader.uint() });
  if (!hasPadding) return message;
  reader.bytes(PADDING.length);
  return Object.assign(message, { padded: true });
}

export function isPadded(message: Message): boolean {
  return 'padded' in message;
}

function readFields(
  reader: MsgpackReader,
  type: Message['type'],
  { from, to, term }: { from: MemberId; to: MemberId; term: number },
): Message {
  switch (type) {
    case 'preVote':
      return { from, to, term, type, lastIndex: reader.uint(), lastTerm: reader.uint() };
    case 'vote':
      return {
        from,
        to,
        term,
        type,
        lastIndex: reader.uint(),
        lastTerm: reader.uint(),
        transfer: reader.boolean(),
      };
    case 'preVoteReply':
    case 'voteReply':
      return { from, to, term, type, granted: reader.boolean() };
    case 'append': {
      const prevIndex = reader.uint();
      const prevTerm = reader.uint();
      const commit = reader.uint();
      return { from, to, term, type, prevIndex, prevTerm, commit, entries: readEntries(reader, prevIndex) };
    }
    case 'appendReply':
      return {
        from,
        to,
        term,
        type,
        success: reader.boolean(),
        index: reader.uint(),
        hintIndex: reader.uint(),
        hintTerm: reader.uint(),
        lost: reader.boolean(),
      };
    case 'heartbeat':
      return { from, to, term, type, commit: reader.uint(), round: reader.uint() };
    case 'heartbeatReply':
      return { from, to, term, type, round: reader.uint() };
    case 'readIndex':
      return { from, to, term, type, token: reader.uint() };
    case 'readIndexReply':
      return { from, to, term, type, token: reader.uint(), index: reader.isNil() ? null : reader.uint() };
    case 'snapshot':
      return { from, to, term, type, snapshot: readSnapshot(reader) };
    case 'timeoutNow':
      return { from, to, term, type, lastIndex: reader.uint(), round: reader.uint() };
    case 'mayReplace':
      return { from, to, term, type };
  }
}

function head(writer: MsgpackWriter, message: Message): void {
  writer.array(2 + FIELDS[message.type] + Number(isPadded(message)));
  writer.uint(TYPE_CODES.get(message.type) ?? TYPES.length);
  writer.uint(message.term);
}

function writeEntries(writer: MsgpackWriter, entries: readonly Entry[], prevIndex: number): void {
  writer.array(entries.length * ENTRY_FIELDS);
  let index = prevIndex;
  for (const entry of entries) {
    index += 1;
    if (entry.index !== index)
      throw new Error(`an append after index ${prevIndex} has entry ${entry.index} in place of ${index}`);
    writer.uint(entry.term);
    writer.uint(KINDS.indexOf(entry.kind));
    writer.bytes(entry.data);
  }
}

function readEntries(reader: MsgpackReader, prevIndex: number): Entry[] {
  const values = reader.array(MAX_ENTRIES_PER_APPEND * ENTRY_FIELDS);
  const count = values / ENTRY_FIELDS;
  if (!Number.isInteger(count) || !Number.isSafeInteger(prevIndex + count)) {
    throw malformed('an append has an incomplete entry');
  }
  const entries: Entry[] = [];
  for (let at = 1; at <= count; at += 1) {
    const term = reader.uint();
    const kind = KINDS[reader.uint()];
    if (kind === undefined) throw malformed('the kind of an entry is not known');
    entries.push({ index: prevIndex + at, term, kind, data: reader.bytes(MAX_PEER_ENTRY_BYTES) });
  }
  return entries;
}

export function writeSnapshot(writer: MsgpackWriter, snapshot: Snapshot): void {
  const { index, term, configuration } = snapshot.meta;
  writer.uint(index);
  writer.uint(term);
  writeConfiguration(writer, configuration);
  writer.uint(snapshot.bytes);
  writer.uint(snapshot.crc);
}

export function readSnapshot(reader: MsgpackReader): Snapshot {
  const index = reader.uint();
  const term = reader.uint();
  const configuration = readConfiguration(reader);
  return { meta: { index, term, configuration }, bytes: reader.uint(), crc: reader.uint(MAX_UINT32) };
}

export function writeConfiguration(writer: MsgpackWriter, configuration: Configuration): void {
  writer.bytes(encodeConfiguration(configuration));
}

export function readConfiguration(reader: MsgpackReader): Configuration {
  const bytes = reader.bytes(MAX_CONFIGURATION_BYTES);
  try {
    return decodeConfiguration(bytes);
  } catch (error) {
    throw malformed(messageOf(error));
  }
}
