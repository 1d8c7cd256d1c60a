import { EvenkeelError } from '../../errors.ts';
import { decodeFrame, encodeFrame } from '../../platform/encoding/msgpack.ts';

/**
 * The first two bytes of a hello of 0.0.0: a MessagePack `fixarray` of nine values, of which the first is 1.
 * Later hellos have more values.
 */
const OLD_HELLO = [0x99, 1] as const;
const REFUSED = 3;
const MAX_ID_CHARS = 128;

export interface OldPeerRefusal {
  readonly peer: string;
  readonly error: EvenkeelError;
  /** The response, in the form that 0.0.0 reads and logs. */
  readonly frame: Uint8Array;
}

/**
 * Returns the refusal of a node of 0.0.0, or null if this is not the hello of one.
 * @throws EvenkeelError `protocol_error` if the frame is malformed
 */
export function refusalOfOldPeer(data: string | Uint8Array): OldPeerRefusal | null {
  if (data[0] !== OLD_HELLO[0] || data[1] !== OLD_HELLO[1]) return null;
  const [, , member] = decodeFrame(data as Uint8Array) as unknown[];
  if (typeof member !== 'string' || member.length > MAX_ID_CHARS) return null;
  const message =
    `${member} runs release 0.0.0, which cannot work with a newer node: stop ${member}, and start the newer release ` +
    'on its data directory (docs/guides/upgrade.md)';
  const error = new EvenkeelError('protocol_error', message);
  return { peer: member, error, frame: encodeFrame([REFUSED, error.code, message]) };
}
