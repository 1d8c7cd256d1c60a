import type { Message } from '../../../raft/index.ts';
import { MAX_CALL_FRAME_BYTES, MAX_LOG_FRAME_BYTES, type CallLane, type Lane } from './codec.ts';
import { isPadded } from './messages.ts';

export const PEER_SUBPROTOCOL = 'evenkeel.peer.v1+msgpack';

interface LaneRules {
  readonly path: string;
  readonly maxPayloadBytes: number;
  /** While more bytes than this wait for the operating system, the lane drops messages and refuses calls. */
  readonly maxBufferedBytes: number;
}

const MIB = 1024 * 1024;

/** Limits of each lane. The messages of one turn can exceed `maxBufferedBytes`, but Raft's own window limits them. */
export const LANE_RULES: Readonly<Record<Lane, LaneRules>> = {
  control: { path: '/peer', maxPayloadBytes: 4 * MIB, maxBufferedBytes: 4 * MIB },
  log: { path: '/peer/log', maxPayloadBytes: MAX_LOG_FRAME_BYTES, maxBufferedBytes: 32 * MIB },
  calls: { path: '/peer/calls', maxPayloadBytes: MAX_CALL_FRAME_BYTES, maxBufferedBytes: 16 * MIB },
  snapshots: { path: '/peer/snapshots', maxPayloadBytes: MIB, maxBufferedBytes: 4 * MIB },
  brokers: { path: '/peer/brokers', maxPayloadBytes: MAX_CALL_FRAME_BYTES, maxBufferedBytes: 16 * MIB },
};

/**
 * The size that separates small calls of brokers (heartbeats, registrations, departures) from large ones
 * (reports and confirmations of many shards).
 */
const SMALL_CALL_BYTES = 16 * 1024;
/**
 * While more bytes than this wait, the brokers' lane takes only small calls, so that a heartbeat does not wait behind
 * reports.
 */
const MAX_REPORTS_BUFFERED_BYTES = 2 * MIB;

/** Returns the lane of a Raft message. Appends have their own lane, on which they keep their order. */
export function laneOf(message: Message): Lane {
  return message.type === 'append' || isPadded(message) ? 'log' : 'control';
}

export function laneOfCall(method: string): CallLane {
  return method.startsWith('broker.') ? 'brokers' : 'calls';
}

/** Returns how many bytes may wait for the operating system before a call with parameters of this size is refused. */
export function maxBufferedBefore(lane: CallLane, paramsBytes: number): number {
  const isReport = lane === 'brokers' && paramsBytes > SMALL_CALL_BYTES;
  return isReport ? MAX_REPORTS_BUFFERED_BYTES : LANE_RULES[lane].maxBufferedBytes;
}
