import { MAX_STOPS } from '../../placement/model/layout/stop.ts';
import { MAX_LOAD, MAX_SIZE_BYTES } from '../../placement/model/shard/measures.ts';
import { PROPOSAL_WINDOW, QUOTAS, REGISTRATIONS } from '../../src/access/quota.ts';
import { REQUEST_BURST } from '../../src/access/throttle.ts';
import { MAX_EVENTS_PER_ENTRY, MAX_NAMED, MAX_TEXT_CHARS } from '../../src/apply/history/record.ts';
import {
  MAX_BROKERS,
  MAX_STRANDED_STORES,
  MAX_LABELS_BYTES,
  MAX_MEASURED_SHARDS,
  MAX_MODE_REASON_BYTES,
  MAX_RESOURCES,
  MAX_RESOURCE_CHANGES,
  MAX_SELECTOR_CHARS,
  MAX_SHARDS,
  MAX_STATE_BYTES,
  MAX_TOKENS,
} from '../../src/command/limits.ts';
import { ENTRY_PAUSE_MS } from '../../src/control/load/recorder.ts';
import { MAX_GROUP_MEMBERS } from '../../src/node/members/membership.ts';
import { MAX_ITEMS } from '../../src/platform/encoding/lengths.ts';
import { MAX_MSGPACK_NESTING } from '../../src/platform/encoding/msgpack-decoder.ts';
import { MAX_DEPTH } from '../../src/platform/encoding/file-limits.ts';
import {
  DEFAULT_CONNECTIONS_PER_ADDRESS,
  MAX_CONNECTIONS,
} from '../../src/platform/net/limits/socket-shares.ts';
import { MAX_PIPELINED } from '../../src/platform/net/ws-listen.ts';
import { MAX_RPC_MESSAGE_BYTES } from '../../src/protocol/admin.ts';
import { MAX_COPY_ADDRESS_BYTES, MAX_COPY_STATES } from '../../src/protocol/limits.ts';
import { MAX_BROKER_PUSH_BYTES, MAX_BROKER_REQUEST_BYTES } from '../../src/protocol/messages.ts';
import { EARLIER, LATEST } from '../../src/state/tables/history.ts';
import { MAX_SESSIONS, MAX_SESSION_BYTES, SESSION_WINDOW } from '../../src/state/tables/sessions.ts';
import { MAX_STAGED_IMPORTS } from '../../src/state/tables/staged-imports.ts';
import { MAX_BROKER_CONNECTIONS } from '../../src/wire/broker/route.ts';
import {
  MAX_HEARTBEATS_IN_FLIGHT,
  MAX_REQUESTS_IN_FLIGHT,
  MAX_WATCHES,
} from '../../src/wire/broker/session.ts';
import { MAX_BATCH } from '../../src/wire/rpc/json.ts';
import {
  MAX_ANSWER_BYTES,
  MAX_BATCH_BYTES,
  MAX_LARGE_CALLS,
  MAX_OUTBOUND_BYTES,
} from '../../src/wire/rpc/limits/answer-memory.ts';
import { MAX_CALLS, MAX_CALLS_PER_CLIENT } from '../../src/wire/rpc/limits/call-slots.ts';
import { MAX_DEADLINE_MS } from '../../src/wire/rpc/method.ts';
import { MAX_SHARD_ROWS } from '../../src/wire/rpc/methods/shard.ts';
import { MAX_WATCHES_PER_CONNECTION } from '../../src/wire/rpc/methods/watch.ts';
import { table } from './pages.ts';

type Limit = readonly [what: string, value: number | string, beyond: string];

const KIB = 1024;
const MIB = 1024 * KIB;
const size = (bytes: number): string => (bytes < MIB ? `${bytes / KIB} KiB` : `${bytes / MIB} MiB`);

/** The tables of docs/reference/limits.md. */
export const LIMITS: Readonly<Record<string, readonly Limit[]>> = {
  cluster: [
    ['nodes', MAX_GROUP_MEMBERS, 'refused'],
    ['brokers', MAX_BROKERS, 'refused'],
    [
      'refused or replaced data directories that health names',
      MAX_STRANDED_STORES,
      'further refusals are named until the next election',
    ],
    ['resources', MAX_RESOURCES, 'refused'],
    ['shards', MAX_SHARDS, 'refused'],
    [
      'the state, unless `--max-state-bytes` is lower',
      size(MAX_STATE_BYTES),
      'whatever enlarges it is refused',
    ],
    ['the labels of a broker or resource, as JSON', size(MAX_LABELS_BYTES), 'refused'],
    ['bytes of a `--reason`', MAX_MODE_REASON_BYTES, 'refused'],
    ['resources that one command changes', MAX_RESOURCE_CHANGES, 'refused'],
    ['characters of a selector', MAX_SELECTOR_CHARS, 'refused'],
    ['tokens', MAX_TOKENS, 'refused'],
    ['pauses and cancellations', MAX_STOPS, 'refused, unless it covers the whole cluster'],
    ['unfinished imports', MAX_STAGED_IMPORTS, 'the oldest is dropped'],
  ],
  calls: [
    ['one request, such as the files of one `apply`', size(MAX_RPC_MESSAGE_BYTES), 'refused'],
    ['items of a list or map', MAX_ITEMS, '`limit_exceeded`'],
    ['requests in a batch', MAX_BATCH, 'the batch is refused'],
    ['`deadlineMs`', MAX_DEADLINE_MS, '`invalid_argument`'],
    ['one answer', size(MAX_ANSWER_BYTES), '`limit_exceeded`'],
    ['the answers of a batch', size(MAX_BATCH_BYTES), '`limit_exceeded` for each that does not fit'],
    ['rows of one `shard.list`', MAX_SHARD_ROWS, 'the answer has `next`'],
    ['unread answers of a node', size(MAX_OUTBOUND_BYTES), 'a long answer is `overloaded`'],
    ['running calls of a node', MAX_CALLS, '`overloaded`'],
    ['running calls of a connection', MAX_CALLS_PER_CLIENT, '`overloaded`'],
    ['running calls that read the whole state', MAX_LARGE_CALLS, 'they wait'],
    ['watches of a connection', MAX_WATCHES_PER_CONNECTION, '`limit_exceeded`'],
    ['sessions', MAX_SESSIONS, 'old ones expire'],
    ['all sessions with their answers', size(MAX_SESSION_BYTES), 'old ones expire'],
    ['answers that a session keeps', SESSION_WINDOW, 'an older retry gets `session_expired`'],
  ],
  principal: [
    ['requests in a burst', REQUEST_BURST, 'they wait for the pace'],
    ['proposals under way', PROPOSAL_WINDOW, 'they wait'],
    ...Object.values(QUOTAS).map(({ what, limit, code }): Limit => [
      what,
      limit < MIB ? limit : size(limit),
      `\`${code}\``,
    ]),
    [
      'registrations of a broker',
      `${REGISTRATIONS.burst}, then one in ${1 / REGISTRATIONS.perSecond} s`,
      '`overloaded`',
    ],
  ],
  ports: [
    ['sockets of a port', MAX_CONNECTIONS, 'refused'],
    ['client sockets of one address, by default', DEFAULT_CONNECTIONS_PER_ADDRESS, 'refused'],
    ['pipelined HTTP requests', MAX_PIPELINED, 'the socket is closed'],
  ],
  brokers: [
    ['broker connections of a node', MAX_BROKER_CONNECTIONS, 'close code 1013'],
    ['a frame to a node', size(MAX_BROKER_REQUEST_BYTES), 'close code 1009'],
    ['a frame from a node', size(MAX_BROKER_PUSH_BYTES), 'never sent'],
    ['items of a list or map, such as the shards of a report', MAX_ITEMS, '`limit_exceeded`'],
    ['`load` of a shard', MAX_LOAD, '`invalid_argument`'],
    ['`sizeBytes` of a shard', MAX_SIZE_BYTES, '`invalid_argument`'],
    ['loads and sizes written a second', (MAX_MEASURED_SHARDS * 1_000) / ENTRY_PAUSE_MS, 'the others wait'],
    ['nesting in MessagePack', MAX_MSGPACK_NESTING, 'close code 4002'],
    ['nesting in JSON, here and in admin calls', MAX_DEPTH, 'the message is refused'],
    ['unanswered requests of a connection', MAX_REQUESTS_IN_FLIGHT, '`overloaded`'],
    ['unanswered heartbeats of a connection', MAX_HEARTBEATS_IN_FLIGHT, '`overloaded`'],
    ['watches of a connection', MAX_WATCHES, '`limit_exceeded`'],
    ['`copyStates` of a heartbeat', MAX_COPY_STATES, '`invalid_argument`'],
    ['bytes in the address of a copy', MAX_COPY_ADDRESS_BYTES, '`invalid_argument`'],
  ],
  history: [
    [
      'latest events',
      `${LATEST.rows.toLocaleString('en')} or ${size(LATEST.bytes)}`,
      'only major events are kept',
    ],
    [
      'earlier major events',
      `${EARLIER.rows.toLocaleString('en')} or ${size(EARLIER.bytes)}`,
      'the oldest are dropped',
    ],
    ['events of one revision', MAX_EVENTS_PER_ENTRY, '`omitted` counts the rest'],
    ['shards that share an event', MAX_NAMED, 'another event follows'],
    ['characters of a text', MAX_TEXT_CHARS, 'it is cut'],
  ],
};

export function limitTable(limits: readonly Limit[]): string {
  return table(
    ['what', 'limit', 'beyond it'],
    limits.map(([what, value, beyond]) => [what, value.toLocaleString('en'), beyond]),
  );
}
