import type { Clock } from '../../platform/clock.ts';
import type { MemberId } from '../../../raft/index.ts';
import { EvenkeelError } from '../../errors.ts';
import type { Connection, Net } from '../../platform/net/net.ts';
import {
  PEER_PROTOCOL,
  PERMANENT_LANES,
  decodePeerFrame,
  encodePeerFrame,
  type Lane,
  type PeerIdentity,
  type Roster,
} from './codec.ts';
import { LANE_RULES, PEER_SUBPROTOCOL } from './lanes.ts';

/** The time limit for opening a connection, and again for the answer to the hello, in ms. */
const CONNECT_TIMEOUT_MS = 1_000;

export interface DialOptions {
  readonly net: Net;
  readonly clock: Clock;
  readonly self: PeerIdentity;
  readonly peer: MemberId;
  readonly address: string;
  /** Where others reach this member. */
  readonly ownAddress: () => string;
  readonly roster: () => Roster | null;
  /** Called when the peer has sent its roster, whether it lets this member in or not. */
  readonly onRoster: (roster: Roster | null) => void;
  /** Returns why this identity with this roster may not be the peer, or `null` if it may. */
  readonly admit: (identity: PeerIdentity, roster: Roster | null) => EvenkeelError | null;
  /** Called for each frame that arrives on a lane after the hello. */
  readonly onFrame: (data: string | Uint8Array) => void;
  /** Called when a lane closes after the hello. */
  readonly onClosed: () => void;
}

export interface DialedPeer {
  readonly lanes: ReadonlyMap<Lane, Connection>;
  readonly identity: PeerIdentity;
}

/** Opens the permanent lanes to a peer and sends a hello on each. If one lane fails, all are closed. */
export async function dialPeer(options: DialOptions): Promise<DialedPeer> {
  const dialed = await Promise.allSettled(PERMANENT_LANES.map((lane) => dialLane(options, lane)));
  const open = dialed.filter((result) => result.status === 'fulfilled').map((result) => result.value);
  const failed = dialed.find((result) => result.status === 'rejected');
  try {
    if (failed !== undefined) throw failed.reason;
    const identity = open[0]?.identity;
    if (identity === undefined || open.some((each) => each.identity.bootId !== identity.bootId)) {
      throw new EvenkeelError('unavailable', `${options.peer} restarted while this node connected to it`);
    }
    return { lanes: new Map(open.map(({ lane, connection }) => [lane, connection])), identity };
  } catch (error) {
    for (const { connection } of open) connection.terminate();
    throw error;
  }
}

interface DialedLane {
  readonly lane: Lane;
  readonly connection: Connection;
  readonly identity: PeerIdentity;
}

/** Opens one lane to a peer. */
export async function dialLane(options: DialOptions, lane: Lane): Promise<DialedLane> {
  const { net, clock, self, peer, address } = options;
  const { path, maxPayloadBytes } = LANE_RULES[lane];
  const connection = await net.connect(address, {
    path,
    maxPayloadBytes,
    subprotocol: PEER_SUBPROTOCOL,
    timeoutMs: CONNECT_TIMEOUT_MS,
    unmasked: true,
  });
  return new Promise((resolve, reject) => {
    const fail = (error: unknown): void => {
      clock.clearTimeout(timer);
      connection.onMessage = () => {};
      connection.onClose = () => {};
      connection.terminate();
      reject(error);
    };
    const unreachable = (what: string): void =>
      fail(new EvenkeelError('unreachable', `${peer} at ${address} ${what}`));
    const timer = clock.setTimeout(() => unreachable('did not respond to the hello'), CONNECT_TIMEOUT_MS);
    connection.onClose = () => unreachable('closed the connection');
    connection.onMessage = (data) => {
      try {
        const identity = welcomed(options, data);
        clock.clearTimeout(timer);
        connection.onMessage = options.onFrame;
        connection.onClose = options.onClosed;
        resolve({ lane, connection, identity });
      } catch (error) {
        fail(error);
      }
    };
    const { ownAddress, roster } = options;
    const hello = {
      ...self,
      protocol: PEER_PROTOCOL,
      to: peer,
      lane,
      address: ownAddress(),
      roster: roster(),
    };
    connection.send(encodePeerFrame({ kind: 'hello', ...hello }));
  });
}

function welcomed(options: DialOptions, data: string | Uint8Array): PeerIdentity {
  const { peer, address, admit } = options;
  if (typeof data === 'string')
    throw new EvenkeelError('protocol_error', 'expected a binary frame from the peer, not text');
  const frame = decodePeerFrame(data);
  if (frame.kind === 'refused') {
    options.onRoster(frame.roster);
    const text = `${peer} at ${address} refused this node: ${frame.message}`;
    throw new EvenkeelError('refused', text, { reason: frame.code });
  }
  if (frame.kind !== 'welcome')
    throw new EvenkeelError('protocol_error', `expected a welcome after the hello, not ${frame.kind}`);
  if (frame.protocol !== PEER_PROTOCOL) {
    const text = `${peer} has peer protocol ${frame.protocol}, not ${PEER_PROTOCOL}: run the same release on both`;
    throw new EvenkeelError('protocol_error', text);
  }
  if (frame.clusterId === options.self.clusterId) options.onRoster(frame.roster);
  const refusal = admit(frame, frame.roster);
  if (refusal !== null) throw refusal;
  return frame;
}
