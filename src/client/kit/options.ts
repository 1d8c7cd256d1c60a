import { isDialable } from '../../platform/net/address.ts';
import type { Random } from '../../platform/random.ts';
import { BROKER_RULES } from '../connecting/broker-rules.ts';
import type { ConnectionOptions } from '../connecting/connection-options.ts';
import {
  checkOptions,
  FLAG,
  OBJECT,
  required,
  TEXT,
  wholeNumber,
  withMethods,
  type Rules,
} from '../connecting/option-checks.ts';
import type { BrokerLog } from '../replica/log.ts';
import type { AppendOptions } from './data-api.ts';
import type { BrokerStorage } from './storage/storage.ts';

/** The options of `startBroker`. */
export interface BrokerOptions extends ConnectionOptions {
  /** Names this broker in the cluster. No two running processes may share it. */
  readonly id: string;
  /**
   * The id of the cluster to join. The broker refuses any other cluster. The cluster of `npm start` has the
   * id `dev`.
   */
  readonly clusterId: string;
  /**
   * With `false`, the shards of a crashed broker move only once its lease has ended. Set that if work can
   * outlive the process, as in a child process.
   */
  readonly reportDeath?: boolean | undefined;
  /**
   * With `true`, you promise that every answer about a shard's records comes from `read`, or follows a `read` that began after the
   * request arrived. The shards of a lost broker then fail over without waiting for its lease. It is `false` by default.
   */
  readonly confirmsReads?: boolean | undefined;
  readonly storage: BrokerStorage;
  /**
   * Where the broker listens for other brokers; `127.0.0.1:0` by default. An address beyond loopback needs
   * `tlsDir` or `insecure`.
   */
  readonly listen?: string | undefined;
  /**
   * The address at which other brokers reach this one, if it differs from `listen`: `host:port`, or a host
   * alone to keep the port.
   */
  readonly advertise?: string | undefined;
  /** A directory with `ca.crt`, `tls.crt` and `tls.key` of this broker. With it, copying and `/data` use mutual TLS. */
  readonly tlsDir?: string | undefined;
  /** With `tlsDir`: `require` by default, or `accept` to allow brokers and clients without TLS while a cluster switches. */
  readonly copyTls?: 'require' | 'accept' | undefined;
  /** Allows a `listen` beyond loopback that does not require TLS. Anybody who reaches it can then read and write records. */
  readonly insecure?: boolean | undefined;
  /** Where clients reach your own API, by name, such as `{ service: 'http://10.0.0.7:8080' }`. Routers see these. */
  readonly addresses?: Readonly<Record<string, string>> | undefined;
  /**
   * Whether the broker also serves `evenkeel broker append` and `broker read` at `listen`. Anybody may use
   * them, unless TLS is required.
   */
  readonly dataApi?: boolean | undefined;
  /** The broker's rack or zone. */
  readonly zone?: string;
  /** The broker's share of the shards, relative to the other brokers: 1 to 1,000; 1 by default. */
  readonly weight?: number;
  /** The most copies that may be placed on the broker. */
  readonly maxShards?: number;
  /** The labels by which the constraints of resources select this broker. */
  readonly labels?: Readonly<Record<string, string>> | undefined;
  /**
   * How many bytes a second the broker sends to catch up all copies that are not in sync; 64 MiB by default.
   * New records do not count.
   */
  readonly copyBytesPerSecond?: number | undefined;
  /**
   * A further limit on the backlog of each copy that is not in sync, in records a second; none by default.
   */
  readonly copyRate?: number | undefined;
  /** How long joining may take, ms; 10,000 by default. */
  readonly timeoutMs?: number | undefined;
  /** A logger such as pino's. By default, warnings are written to standard error. */
  readonly log?: BrokerLog | undefined;
  /** Replaces the system's randomness. */
  readonly random?: Random | undefined;
}

const RULES: Rules<BrokerOptions> = {
  ...BROKER_RULES,
  clusterId: required(TEXT),
  storage: required(withMethods('open', 'create', 'load', 'save')),
  listen: TEXT,
  advertise: {
    expected: 'a host or host:port that other brokers can dial',
    accepts: (value) => typeof value === 'string' && isDialable(value),
  },
  addresses: {
    expected: 'an object with names other than copy and data',
    accepts: (value) => OBJECT.accepts(value) && !['copy', 'data'].some((name) => name in Object(value)),
  },
  tlsDir: TEXT,
  copyTls: { expected: 'require or accept', accepts: (value) => value === 'require' || value === 'accept' },
  insecure: FLAG,
  dataApi: FLAG,
  confirmsReads: FLAG,
  maxShards: wholeNumber(0),
  copyRate: wholeNumber(1),
  copyBytesPerSecond: wholeNumber(1_024),
  log: withMethods('info', 'warn'),
};

/** @throws {EvenkeelError} `invalid_argument` */
export function checkBrokerOptions(options: BrokerOptions): void {
  checkOptions('startBroker', options, RULES);
}

const APPEND_RULES: Rules<AppendOptions> = {
  whenFull: { expected: 'wait or refuse', accepts: (value) => value === 'wait' || value === 'refuse' },
};

/** @throws {EvenkeelError} `invalid_argument` */
export function checkAppendOptions(options: AppendOptions): void {
  checkOptions('append', options, APPEND_RULES);
}
