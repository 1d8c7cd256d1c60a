import { FIRST_CLUSTER_VERSION } from '../../placement/model/features.ts';
import { decodeStored, encodeStored } from '../platform/encoding/msgpack.ts';
import { Fields, Malformed } from '../state/index.ts';
import { MAX_ENTRY_BYTES, MAX_PLACEMENT_ENTRY_BYTES } from './limits.ts';
import { readCommand, UnknownCommand } from './read-command.ts';
import { COMMAND_VERSION, type Command, type CommandEnvelope } from './types.ts';

/** Encodes one entry. The caller owns the bytes: they are never a view of a shared buffer. */
export function encodeCommand(envelope: CommandEnvelope): Uint8Array {
  return new Uint8Array(encodeStored(envelope));
}

/**
 * Decodes an entry and checks every field. If either error occurs for an entry of the log, the member stops.
 * @throws UnknownCommand for a version or type of a newer member
 * @throws Malformed if the bytes are not a valid command
 */
export function decodeCommand(data: Uint8Array): CommandEnvelope {
  const envelope = checked.get(data);
  return envelope !== undefined && checked.delete(data) ? envelope : readEntry(unpack(data));
}

/** The entries that `checkEntry` has decoded, kept until they are applied. */
const checked = new WeakMap<Uint8Array, CommandEnvelope>();

/** Throws if `decodeCommand` would. It keeps the result, so that the member that proposes an entry reads it only once. */
export function checkEntry(data: Uint8Array): void {
  checked.set(data, decodeCommand(data));
}

/** Does the same as `decodeCommand` for a decoded value. */
export function readEntry(value: unknown): CommandEnvelope {
  const f = new Fields(value, 'entry');
  const version = f.integer('version');
  if (version < FIRST_CLUSTER_VERSION || version > COMMAND_VERSION) {
    throw new UnknownCommand(
      `an entry of command version ${version} is not known to this version (${COMMAND_VERSION}): upgrade this member`,
    );
  }
  const timeMs = f.integer('timeMs');
  const request = f.nullable('request', (key) => {
    const r = f.fields(key);
    const sender = r.has('principal') && { principal: r.string('principal') };
    const read = { session: r.integer('session'), n: r.integer('n'), ...sender };
    r.end();
    return read;
  });
  const inTerm = f.nullable('inTerm', (key) => f.integer(key));
  const command = f.read('command', readCommand);
  const envelope: { -readonly [K in keyof CommandEnvelope]: CommandEnvelope[K] } = {
    version,
    timeMs,
    request,
    inTerm,
    command,
  };
  if (f.has('maxStateBytes')) envelope.maxStateBytes = f.integer('maxStateBytes');
  if (f.has('wallMs')) envelope.wallMs = f.integer('wallMs');
  if (f.has('by')) envelope.by = f.string('by');
  f.end();
  return envelope;
}

/** Returns the largest size in bytes of an entry with this command. */
export function entryLimit(command: Command): number {
  return command.type === 'placement' || command.type === 'layout'
    ? MAX_PLACEMENT_ENTRY_BYTES
    : MAX_ENTRY_BYTES;
}

function unpack(data: Uint8Array): unknown {
  try {
    return decodeStored(data);
  } catch (error) {
    throw new Malformed(
      'entry',
      `is not MessagePack (${error instanceof Error ? error.message : 'unreadable'})`,
    );
  }
}
