import * as z from 'zod';
import { DEFAULT_LIMITS, checkedLimits } from '../raft/index.ts';
import { ACCESS_FLAGS, buildAccessConfig, accessFlags, type AccessConfig } from './access/index.ts';
import { exactDuration, parseDurationMs } from './platform/text/durations.ts';
import { isDialable, isLoopback, parseAddress, withPortOf } from './platform/net/address.ts';
import { parseBytes } from './platform/text/byte-sizes.ts';
import { idProblem, quote } from './command/index.ts';
import {
  DEFAULT_BROKER_TIMINGS,
  DEFAULT_LOAD_WINDOW_MS,
  checkTimings,
  type BrokerTimings,
} from './control/index.ts';
import { EvenkeelError } from './errors.ts';
import { MAX_GROUP_MEMBERS } from './node/index.ts';
import { LOG_LEVELS, type LogLevel } from './platform/logging/levels.ts';
import { DEFAULT_CONNECTIONS_PER_ADDRESS, MAX_CONNECTIONS } from './platform/net/limits/socket-shares.ts';
import { messageOf } from './platform/thrown.ts';
import type { ListenerConfig, TlsConfig } from './wire/index.ts';
import { CLUSTER_VERSIONS } from './version.ts';

/** The configuration of one node. Times are in ms. */
export interface ServeConfig extends ListenerConfig {
  readonly nodeId: string;
  readonly clusterId: string;
  /**
   * The peer address (`host:port`) of each node, including this one. After the first boot the log defines the
   * members, and these addresses are only a fallback.
   */
  readonly members: ReadonlyMap<string, string>;
  /** The address for brokers, RPC and HTTP. */
  readonly listen: string;
  /** The `host` or `host:port` at which clients reach this node, or `null` for none. By default it follows from `listen`. */
  readonly advertise?: string | null;
  readonly peerListen: string;
  readonly dataDir: string;
  /** With less free space than this on its disk, a node reports trouble. */
  readonly diskReserveBytes: number;
  readonly initialClusterState: 'new' | 'existing';
  /** Keeps the cluster at this version from the node's start, as `cluster version hold` does. */
  readonly holdClusterVersion?: number | undefined;
  readonly logLevel: LogLevel;
  readonly raft: { readonly heartbeatMs: number; readonly electionTimeoutMs: number };
  readonly broker: BrokerTimings;
  /** Who may call the node. By default everybody. */
  readonly access?: AccessConfig;
  /** The state's size above which no command may enlarge it. The default, 400 MiB, is also the maximum. */
  readonly maxStateBytes?: number;
}

/** One option of `serve`: a flag and its environment variable. The flag takes precedence. */
export interface ServeOption {
  /** The key among the parsed flags, as commander names it. The value is text, or true for a switch. */
  readonly key: string;
  /** For example `--node-id`. */
  readonly flag: string;
  /** The placeholder of the value in the help text; null for a switch. */
  readonly value: string | null;
  readonly environment: string;
  readonly description: string;
  readonly fallback: string | null;
}

const MAX_MS = 3_600_000;
/** Matches the placeholders of options whose values may contain meaningful white space. */
const FREE_TEXT = /^(?:dir|path|name)/;

export const SERVE_OPTIONS: readonly ServeOption[] = [
  option('node-id', 'id', "this node's id"),
  option('cluster-id', 'id', 'the cluster it belongs to'),
  option('members', 'list', 'peer addresses of all nodes: n1=host:port,n2=host:port,...'),
  option('listen', 'host:port', 'address for brokers, RPC and HTTP', '127.0.0.1:7401'),
  option(
    'advertise',
    'host[:port]|none',
    'address that running clients learn for this node; by default that of --listen, with the host in --members for a wildcard',
    '',
  ),
  option('peer-listen', 'host:port', 'address for the other nodes; by default the one in --members', ''),
  option('tls-dir', 'dir', 'directory with ca.crt, tls.crt and tls.key; turns TLS on for both addresses', ''),
  option(
    'peer-tls',
    'require|accept',
    'with --tls-dir: require (default), or accept to allow nodes without TLS',
    '',
  ),
  option(
    'client-tls',
    'require|accept',
    'with --tls-dir: require (default), or accept to allow clients without TLS',
    '',
  ),
  option('peer-names', 'list', 'DNS names of nodes whose certificates have no URI: n1=name,n2=name,...', ''),
  option('allowed-hosts', 'list', 'further host names by which clients reach this node: name,name,...', ''),
  option(
    'max-connections-per-address',
    'n',
    'client connections that one IP address may have',
    DEFAULT_CONNECTIONS_PER_ADDRESS,
  ),
  option('data-dir', 'dir', 'directory for the log, the term and snapshots'),
  option(
    'disk-reserve',
    'size',
    "free space, such as 2GiB, below which this node's disk counts as nearly full; 0: never",
    '512MiB',
  ),
  option(
    'initial-cluster-state',
    'new|existing',
    'with an empty data directory, new forms a cluster, and existing waits to be added to one',
    'existing',
  ),
  option('hold-cluster-version', 'n', 'keep the cluster version from rising above this number by itself', ''),
  option('insecure', null, 'allow addresses beyond loopback without TLS and credentials'),
  ...ACCESS_FLAGS.map((flag) => option(...flag)),
  option('log-level', 'level', LOG_LEVELS.join(', '), 'info'),
  option(
    'election-timeout-ms',
    'duration',
    'silence after which a node campaigns for leadership',
    DEFAULT_LIMITS.electionTimeoutMs,
  ),
  option(
    'raft-heartbeat-ms',
    'duration',
    "time between the leader's heartbeats to other nodes",
    DEFAULT_LIMITS.heartbeatMs,
  ),
  option(
    'heartbeat-ms',
    'duration',
    "time between a broker's heartbeats",
    DEFAULT_BROKER_TIMINGS.heartbeatMs,
  ),
  option(
    'lease-ms',
    'duration',
    'how long a broker may serve after a confirmed heartbeat',
    DEFAULT_BROKER_TIMINGS.leaseMs,
  ),
  option(
    'expiry-ms',
    'duration',
    'silence after which a broker counts as down',
    DEFAULT_BROKER_TIMINGS.expiryMs,
  ),
  option(
    'margin-ms',
    'duration',
    'extra wait before a silent broker loses its shards',
    DEFAULT_BROKER_TIMINGS.marginMs,
  ),
  option(
    'load-window-ms',
    'duration',
    'a burst of load that is shorter than this moves nothing',
    DEFAULT_LOAD_WINDOW_MS,
  ),
];

function option(
  name: string,
  value: string | null,
  description: string,
  fallback: string | number | null = null,
): ServeOption {
  return {
    key: name.replace(/-([a-z])/g, (_, letter: string) => letter.toUpperCase()),
    flag: `--${name}`,
    value,
    environment: `EVENKEEL_${name.toUpperCase().replaceAll('-', '_')}`,
    description,
    fallback: fallback === null ? null : String(fallback),
  };
}

const id = z.string().superRefine((text, context) => {
  const problem = idProblem('it', text);
  if (problem !== null) context.addIssue({ code: 'custom', message: problem });
});
const address = z.string().superRefine((text, context) => {
  if (parseAddress(text) === null)
    context.addIssue({ code: 'custom', message: `${quote(text)} is not host:port` });
});
const size = z.string().transform((text, context) => {
  const bytes = parseBytes(text);
  if (bytes !== null) return bytes;
  context.addIssue({ code: 'custom', message: `${quote(text)} is not a size such as 512MiB or 2GiB` });
  return z.NEVER;
});
const milliseconds = z
  .string()
  .transform((text) => (/^\d+$/.test(text) ? Number(text) : (parseDurationMs(text) ?? 0)))
  .refine(
    (value) => value > 0,
    'it must be a duration like 500ms or 4s, or a whole number of milliseconds above 0',
  )
  .refine((value) => value <= MAX_MS, `it must be at most ${exactDuration(MAX_MS)}`);

const tlsMode = z.enum(['', 'accept', 'require'], 'it must be accept or require');
const list = z.string().transform(itemsOf);
const hostName = z
  .string()
  .regex(/^\w[\w.-]*$/, 'it must list host names, without ports or wildcards')
  .toLowerCase();
const peerNames = list
  .transform((parts) => parts.map((part) => part.split('=')))
  .pipe(z.array(z.tuple([id, hostName], 'it must list id=name')))
  .refine((pairs) => new Set(new Map(pairs).values()).size === pairs.length, 'it has an id or a name twice');

// A hold below the floor is refused only at the start, because the cluster may have passed it.
const HOLDABLE = `it must be a cluster version, at most ${CLUSTER_VERSIONS.max}`;

const serveSchema = z.object({
  nodeId: id,
  clusterId: id,
  members: z.string().transform(parseMembers),
  listen: address,
  advertise: z
    .string()
    .refine(
      (text) => text === '' || isDialable(text),
      'it must be none, or a host or host:port that others can dial',
    ),
  peerListen: z.union([z.literal(''), address]),
  tlsDir: z.string(),
  peerTls: tlsMode,
  clientTls: tlsMode,
  peerNames,
  allowedHosts: list.pipe(z.array(hostName)),
  maxConnectionsPerAddress: z
    .string()
    .transform(Number)
    .pipe(z.int(`it must be a whole number from 1 to ${MAX_CONNECTIONS}`).min(1).max(MAX_CONNECTIONS)),
  dataDir: z.string().min(1, 'it must name a directory'),
  diskReserve: size,
  initialClusterState: z.enum(['new', 'existing']),
  holdClusterVersion: z
    .string()
    .transform((text) => (text === '' ? undefined : Number(text)))
    .pipe(z.int(HOLDABLE).positive(HOLDABLE).max(CLUSTER_VERSIONS.max, HOLDABLE).optional()),
  insecure: z.enum(['true', 'false', '1', '0', '']).transform((text) => text === 'true' || text === '1'),
  logLevel: z.enum(LOG_LEVELS),
  electionTimeoutMs: milliseconds,
  raftHeartbeatMs: milliseconds,
  heartbeatMs: milliseconds,
  leaseMs: milliseconds,
  expiryMs: milliseconds,
  marginMs: milliseconds,
  loadWindowMs: milliseconds,
  ...accessFlags.shape,
});

/**
 * Reads the options of `serve`: flags first, then the environment, then the defaults.
 * @throws EvenkeelError `invalid_argument`, which names the option, or `insecure_listen`
 */
export function readServeConfig(
  flags: Readonly<Record<string, unknown>>,
  environment: Readonly<Record<string, string | undefined>>,
): ServeConfig {
  const given = Object.fromEntries(
    SERVE_OPTIONS.map((each) => [each.key, parseValue(each, flags, environment)]),
  );
  const parsed = serveSchema.safeParse(given);
  if (!parsed.success) {
    const [issue] = parsed.error.issues;
    const at = SERVE_OPTIONS.find(({ key }) => key === issue?.path[0]);
    throw invalid(`${at?.flag} (${at?.environment}): ${issue?.message}`);
  }
  const { nodeId, members, peerListen, insecure, raftHeartbeatMs, electionTimeoutMs, ...rest } = parsed.data;
  const { heartbeatMs, leaseMs, expiryMs, marginMs, loadWindowMs, diskReserve } = rest;
  const { clusterId, listen, advertise, dataDir, initialClusterState, logLevel } = rest;
  const own = members.get(nodeId);
  if (own === undefined) throw invalid(`--members does not name this node, ${quote(nodeId)}`);
  const config: ServeConfig = {
    clusterId,
    listen,
    dataDir,
    initialClusterState,
    logLevel,
    tls: parseTls(parsed.data),
    ...(advertise !== '' && { advertise: advertise === 'none' ? null : advertise }),
    allowedHosts: rest.allowedHosts,
    maxConnectionsPerAddress: rest.maxConnectionsPerAddress,
    nodeId,
    members,
    peerListen: peerListen === '' ? own : peerListen,
    diskReserveBytes: diskReserve,
    holdClusterVersion: rest.holdClusterVersion,
    raft: { heartbeatMs: raftHeartbeatMs, electionTimeoutMs },
    broker: { heartbeatMs, leaseMs, expiryMs, marginMs, loadWindowMs },
    access: buildAccessConfig(rest, rest.tlsDir !== ''),
    maxStateBytes: rest.maxStateBytes,
  };
  checkRelations(config);
  if (!insecure) checkLoopback(config);
  return config;
}

/**
 * Returns the address that clients learn for this node, or `null` if it has none.
 * @param bound - the address of its client listener, with the port that it has got
 */
export function advertisedAddress({ advertise, members, nodeId }: ServeConfig, bound: string): string | null {
  if (advertise === null) return null;
  const peerHost = members.get(nodeId)?.replace(/:\d+$/, '') ?? bound;
  const address = withPortOf(advertise ?? (isDialable(bound) ? bound : peerHost), bound);
  return isDialable(address) ? address : null;
}

function parseTls({
  tlsDir,
  peerTls,
  clientTls,
  peerNames,
}: z.infer<typeof serveSchema>): TlsConfig | undefined {
  if (tlsDir !== '') {
    return {
      directory: tlsDir,
      peers: peerTls || 'require',
      clients: clientTls || 'require',
      peerNames: new Map(peerNames),
    };
  }
  if (peerTls === '' && clientTls === '' && peerNames.length === 0) return undefined;
  throw invalid('--peer-tls, --client-tls and --peer-names need --tls-dir');
}

function parseValue(
  option: ServeOption,
  flags: Readonly<Record<string, unknown>>,
  environment: Readonly<Record<string, string | undefined>>,
): string {
  const flag = flags[option.key];
  if (typeof flag === 'string') return usualForm(option, flag);
  if (typeof flag === 'boolean') return String(flag);
  // An empty variable counts as unset, since templates leave a variable empty when they have no value for it.
  const variable = usualForm(option, environment[option.environment] ?? '');
  const value = variable || (option.fallback ?? (option.value === null ? '' : null));
  if (value === null)
    throw invalid(`${option.flag} (${option.environment}) is required: ${option.description}`);
  return value;
}

/** Returns the value as the schema takes it: choices in lower case, and without the line end of an env file. */
function usualForm({ value: placeholder }: ServeOption, text: string): string {
  const word = text.trim().toLowerCase();
  if (placeholder === null) return word.replace(/^(?:yes|on)$/, 'true').replace(/^(?:no|off)$/, 'false');
  if (placeholder === 'level' || placeholder.includes('|')) return word;
  return FREE_TEXT.test(placeholder) ? text : text.trim();
}

/** Checks the relations between limits before anything starts. */
function checkRelations(config: ServeConfig): void {
  checkWithFlags(() => checkedLimits(config.raft), { heartbeatMs: 'raftHeartbeatMs' });
  checkWithFlags(() => checkTimings(config.broker), {});
}

/**
 * Runs a check, and rewrites the field names in its errors as flags. `keys` maps the fields whose option has
 * another name.
 */
function checkWithFlags(check: () => unknown, keys: Readonly<Record<string, string>>): void {
  try {
    check();
  } catch (error) {
    const flagOf = (field: string): string =>
      SERVE_OPTIONS.find(({ key }) => key === (keys[field] ?? field))?.flag ?? field;
    throw invalid(messageOf(error).replace(/\b\w+Ms\b/g, flagOf));
  }
}

function checkLoopback({ listen, peerListen, tls, access }: ServeConfig): void {
  for (const [flag, given, isSecured] of [
    ['--listen', listen, tls?.clients === 'require' && access?.mode === 'require'],
    ['--peer-listen', peerListen, tls?.peers === 'require'],
  ] as const) {
    if (isSecured || isLoopback(given)) continue;
    const remedy =
      tls === undefined ? 'give --tls-dir (see `evenkeel security init`)' : 'require TLS and credentials';
    throw new EvenkeelError(
      'insecure_listen',
      `${flag} ${given} is open to other machines without protection: ${remedy}, listen on 127.0.0.1, or give ` +
        '--insecure if the network is trusted',
    );
  }
}

/**
 * Splits a list at commas and line ends. Empty items are dropped, since a template may leave a trailing
 * comma.
 */
function itemsOf(text: string): string[] {
  return text
    .split(/[,\n]/)
    .map((item) => item.trim())
    .filter((item) => item !== '');
}

function parseMembers(text: string, context: z.RefinementCtx): ReadonlyMap<string, string> {
  const members = new Map<string, string>();
  const problem = (message: string): typeof z.NEVER => {
    context.addIssue({ code: 'custom', message });
    return z.NEVER;
  };
  for (const part of itemsOf(text)) {
    const [member = '', at = '', ...more] = part.split('=');
    const wrong = idProblem('node id', member);
    if (wrong !== null) return problem(wrong);
    const parsed = more.length === 0 ? parseAddress(at) : null;
    if (parsed === null || parsed.port === 0) return problem(`${quote(part)} is not id=host:port`);
    if (members.has(member)) return problem(`${quote(member)} is named twice`);
    if ([...members.values()].includes(at)) return problem(`${quote(at)} is given to two nodes`);
    members.set(member, at);
  }
  if (members.size > MAX_GROUP_MEMBERS)
    return problem(`there are ${members.size} nodes, but at most ${MAX_GROUP_MEMBERS} are allowed`);
  return members;
}

function invalid(message: string): EvenkeelError {
  return new EvenkeelError('invalid_argument', message);
}
