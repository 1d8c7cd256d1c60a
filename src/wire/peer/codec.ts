import type { Configuration, MemberId, Message } from '../../../raft/index.ts';
import { MAX_CALL_BYTES } from '../../node/index.ts';
import { LastHeader, writtenHeader, type MessagesHeader } from './header.ts';
import { MsgpackReader, malformed } from './msgpack-reader.ts';
import { MsgpackWriter } from './msgpack-writer.ts';
import {
  MAX_MEMBER_ID_BYTES,
  MAX_PEER_ENTRY_BYTES,
  readConfiguration,
  readMessage,
  writeConfiguration,
  writeMessage,
} from './messages.ts';

export const PEER_PROTOCOL = 1;

/** The messages of one turn are split into frames of about this size. */
const FRAME_TARGET_BYTES = 1024 * 1024;
const MAX_MESSAGES_PER_FRAME = 4_096;
const MAX_TEXT_BYTES = 4_096;
const MAX_ERROR_DATA_BYTES = 64 * 1024;
/** The most bytes in a frame beside its one large value. */
const FRAME_SLACK_BYTES = 128 * 1024;
export const MAX_CALL_FRAME_BYTES = MAX_CALL_BYTES + FRAME_SLACK_BYTES;
export const MAX_LOG_FRAME_BYTES = FRAME_TARGET_BYTES + MAX_PEER_ENTRY_BYTES + FRAME_SLACK_BYTES;

/**
 * The sockets that a member opens to each peer, separate so that a backlog on one does not delay the others.
 *
 * - control: hellos, heartbeats, votes and Raft's replies
 * - log: appends
 * - calls: requests and their responses
 * - brokers: requests of brokers and their responses, on which leases depend
 * - snapshots: chunks of snapshots. It opens when this member needs one
 */
export type Lane = 'control' | 'log' | 'snapshots' | CallLane;
/** A response uses the lane of its request. */
export type CallLane = 'calls' | 'brokers';
/** The lanes that stay open all the time. A peer that loses one of them counts as disconnected. */
export const PERMANENT_LANES: readonly Lane[] = ['control', 'log', 'calls', 'brokers'];
export const LANES: readonly Lane[] = [...PERMANENT_LANES, 'snapshots'];

/** One process of a member: a member is (id, directory id), and each start of its process has another `bootId`. */
export interface PeerIdentity {
  readonly clusterId: string;
  readonly memberId: MemberId;
  readonly directoryId: string;
  readonly bootId: string;
  readonly bootCount: number;
}

/** The newest configuration that a member knows to be committed, and its place in the log. */
export interface Roster {
  /**
   * The random id of the Raft group. Two clusters may have the same cluster id by mistake, but never the same
   * group id.
   */
  readonly group: string;
  readonly index: number;
  readonly configuration: Configuration;
}

/** The first frame on a lane, from the member that dialed. */
export interface HelloFrame extends PeerIdentity {
  readonly kind: 'hello';
  readonly protocol: number;
  readonly to: MemberId;
  readonly lane: Lane;
  /** Where others reach the sender, `host:port`. */
  readonly address: string;
  readonly roster: Roster | null;
}

/** The response to a hello. */
interface WelcomeFrame extends PeerIdentity {
  readonly kind: 'welcome';
  readonly protocol: number;
  readonly roster: Roster | null;
}

/** The response to a hello from a member that is refused; the connection closes. */
interface RefusedFrame {
  readonly kind: 'refused';
  readonly code: string;
  readonly message: string;
  readonly roster: Roster | null;
}

export interface MessagesFrame extends MessagesHeader {
  readonly kind: 'messages';
  readonly messages: readonly Message[];
}

export interface RequestFrame {
  readonly kind: 'request';
  /** Chosen by the caller; the response repeats it. */
  readonly id: number;
  readonly method: string;
  /** How much longer the caller waits. */
  readonly deadlineMs: number;
  readonly params: Uint8Array;
}

export interface AnswerFrame {
  readonly kind: 'answer';
  readonly id: number;
  readonly result: Uint8Array;
}

export interface FailureFrame {
  readonly kind: 'failure';
  readonly id: number;
  readonly code: string;
  readonly message: string;
  /** The error's `data`, as JSON. */
  readonly data: string;
}

export type PeerFrame =
  HelloFrame | WelcomeFrame | RefusedFrame | MessagesFrame | RequestFrame | AnswerFrame | FailureFrame;

const CODES: Readonly<Record<PeerFrame['kind'], number>> = {
  hello: 1,
  welcome: 2,
  refused: 3,
  messages: 4,
  request: 5,
  answer: 6,
  failure: 7,
};

/**
 * Encodes all messages in order, in frames of about `FRAME_TARGET_BYTES`. Only a single large message makes a larger
 * one.
 */
export function encodeMessages(header: MessagesHeader, messages: readonly Message[]): Uint8Array[] {
  const frames: Uint8Array[] = [];
  for (let next = 0; next < messages.length;) {
    const writer = new MsgpackWriter();
    writer.array(8);
    writer.uint(CODES.messages);
    writer.raw(writtenHeader(header));
    const setCount = writer.openArray();
    let count = 0;
    while (writer.byteLength < FRAME_TARGET_BYTES && count < MAX_MESSAGES_PER_FRAME) {
      const message = messages[next];
      if (message === undefined) break;
      writeMessage(writer, message);
      next += 1;
      count += 1;
    }
    setCount(count);
    frames.push(writer.finish());
  }
  return frames;
}

export function encodePeerFrame(frame: Exclude<PeerFrame, MessagesFrame>): Uint8Array {
  const writer = new MsgpackWriter(frame.kind === 'request' || frame.kind === 'answer' ? 512 : 256);
  switch (frame.kind) {
    case 'hello':
      begin(writer, frame, 12);
      writeIdentity(writer, frame);
      writer.uint(frame.protocol);
      writer.string(frame.to);
      writer.string(frame.lane);
      writer.string(frame.address);
      writeRoster(writer, frame.roster);
      break;
    case 'welcome':
      begin(writer, frame, 9);
      writeIdentity(writer, frame);
      writer.uint(frame.protocol);
      writeRoster(writer, frame.roster);
      break;
    case 'refused':
      begin(writer, frame, 5);
      writer.string(frame.code);
      writer.string(clipped(frame.message));
      writeRoster(writer, frame.roster);
      break;
    case 'request':
      begin(writer, frame, 4);
      writer.uint(frame.id);
      writer.string(frame.method);
      writer.uint(frame.deadlineMs);
      writer.bytes(frame.params);
      break;
    case 'answer':
      begin(writer, frame, 2);
      writer.uint(frame.id);
      writer.bytes(frame.result);
      break;
    case 'failure':
      begin(writer, frame, 4);
      writer.uint(frame.id);
      writer.string(frame.code);
      writer.string(clipped(frame.message));
      writer.string(Buffer.byteLength(frame.data) > MAX_ERROR_DATA_BYTES ? '{}' : frame.data);
      break;
  }
  return writer.finish();
}

/**
 * Decodes one frame. Byte arrays in the result are views of `bytes`, so the caller must own them.
 *
 * @throws `protocol_error` for every frame that `encodePeerFrame` and `encodeMessages` would not write.
 */
export function decodePeerFrame(bytes: Uint8Array, last: LastHeader = new LastHeader()): PeerFrame {
  const reader = new MsgpackReader(bytes);
  const count = reader.array(MOST_VALUES);
  if (count === 0) throw malformed('it is empty');
  const code = reader.uint();
  const frame = readFrame(reader, code, count - 1, last);
  reader.end();
  return frame;
}

const MOST_VALUES = 13;

function readFrame(reader: MsgpackReader, code: number, values: number, last: LastHeader): PeerFrame {
  const expect = (count: number): void => {
    if (values !== count) throw malformed(`it has ${values} values, not ${count}`);
  };
  switch (code) {
    case CODES.messages:
      expect(7);
      return readMessages(reader, last);
    case CODES.request:
      expect(4);
      return {
        kind: 'request',
        id: reader.uint(),
        method: reader.string(MAX_MEMBER_ID_BYTES),
        deadlineMs: reader.uint(),
        params: reader.bytes(MAX_CALL_BYTES),
      };
    case CODES.answer:
      expect(2);
      return { kind: 'answer', id: reader.uint(), result: reader.bytes(MAX_CALL_BYTES) };
    case CODES.failure:
      expect(4);
      return {
        kind: 'failure',
        id: reader.uint(),
        code: reader.string(MAX_MEMBER_ID_BYTES),
        message: reader.string(MAX_TEXT_BYTES),
        data: reader.string(MAX_ERROR_DATA_BYTES),
      };
    case CODES.hello:
      expect(12);
      return {
        kind: 'hello',
        ...readIdentity(reader),
        protocol: reader.uint(),
        to: reader.string(MAX_MEMBER_ID_BYTES),
        lane: readLane(reader),
        address: reader.string(MAX_TEXT_BYTES),
        roster: readRoster(reader),
      };
    case CODES.welcome:
      expect(9);
      return {
        kind: 'welcome',
        ...readIdentity(reader),
        protocol: reader.uint(),
        roster: readRoster(reader),
      };
    case CODES.refused:
      expect(5);
      return {
        kind: 'refused',
        code: reader.string(MAX_MEMBER_ID_BYTES),
        message: reader.string(MAX_TEXT_BYTES),
        roster: readRoster(reader),
      };
    default:
      throw malformed(`its kind ${code} is not known`);
  }
}

function readMessages(reader: MsgpackReader, last: LastHeader): MessagesFrame {
  const { clusterId, from, to, fromDirectory, toDirectory, bootId } = last.read(reader);
  const messages: Message[] = [];
  for (let left = reader.array(MAX_MESSAGES_PER_FRAME); left > 0; left -= 1) {
    messages.push(readMessage(reader, from, to));
  }
  // The fields are listed one by one, because spreading the header would cost more than all the rest of this
  // function.
  return { clusterId, from, to, fromDirectory, toDirectory, bootId, kind: 'messages', messages };
}

function begin(writer: MsgpackWriter, frame: PeerFrame, values: number): void {
  writer.array(values + 1);
  writer.uint(CODES[frame.kind]);
}

function writeIdentity(writer: MsgpackWriter, identity: PeerIdentity): void {
  writer.string(identity.clusterId);
  writer.string(identity.memberId);
  writer.string(identity.directoryId);
  writer.string(identity.bootId);
  writer.uint(identity.bootCount);
}

function readIdentity(reader: MsgpackReader): PeerIdentity {
  return {
    clusterId: reader.string(MAX_MEMBER_ID_BYTES),
    memberId: reader.string(MAX_MEMBER_ID_BYTES),
    directoryId: reader.string(MAX_MEMBER_ID_BYTES),
    bootId: reader.string(MAX_MEMBER_ID_BYTES),
    bootCount: reader.uint(),
  };
}

/** Three values: the group, the index, and the encoded configuration or nil. */
function writeRoster(writer: MsgpackWriter, roster: Roster | null): void {
  writer.string(roster?.group ?? '');
  writer.uint(roster?.index ?? 0);
  if (roster === null) writer.nil();
  else writeConfiguration(writer, roster.configuration);
}

function readRoster(reader: MsgpackReader): Roster | null {
  const group = reader.string(MAX_MEMBER_ID_BYTES);
  const index = reader.uint();
  return reader.isNil() ? null : { group, index, configuration: readConfiguration(reader) };
}

function readLane(reader: MsgpackReader): Lane {
  const name = reader.string(MAX_MEMBER_ID_BYTES);
  const lane = LANES.find((each) => each === name);
  if (lane === undefined) throw malformed(`its lane ${JSON.stringify(name)} is not known`);
  return lane;
}

/** Clips a text to `MAX_TEXT_BYTES`. A character takes at most four bytes. */
function clipped(text: string): string {
  return Buffer.byteLength(text) > MAX_TEXT_BYTES ? text.slice(0, MAX_TEXT_BYTES / 4) : text;
}
