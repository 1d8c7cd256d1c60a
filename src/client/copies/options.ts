import { MAX_TRAIT_MS, traitLabels } from '../../../placement/model/broker/traits.ts';
import type { Random } from '../../platform/random.ts';
import { BROKER_RULES } from '../connecting/broker-rules.ts';
import type { ConnectionOptions } from '../connecting/connection-options.ts';
import {
  FLAG,
  FUNCTION,
  OBJECT,
  required,
  TEXT,
  wholeNumber,
  withMethods,
  type Rules,
} from '../connecting/option-checks.ts';
import type { BrokerLog } from '../replica/log.ts';
import type { Copy, NewCopy } from './copy.ts';
import type { GateOptions } from './gate.ts';

/** The options of `manageCopies`. */
export interface CopiesOptions<C extends Copy> extends ConnectionOptions {
  /** Names this broker in the cluster. No two running processes may share it. */
  readonly id: string;
  /** The id of the cluster to join. The broker refuses any other cluster. The cluster of `npm start` has the id `dev`. */
  readonly clusterId: string;
  /** The directory for the broker's identity and for all its copies. It is created if need be. */
  readonly directory: string;
  /** Starts the engine for one copy, and returns once it has loaded its data and stands by. It has no time limit. */
  readonly open: (copy: NewCopy) => C | Promise<C>;
  /** Where clients reach your own API, by name, such as `{ data: 'http://10.0.0.7:8080' }`. Routers see these. */
  readonly addresses?: Readonly<Record<string, string>> | undefined;
  /** Opens a TCP port for each shard, through which the engine's stock clients reach its leader safely. */
  readonly gate?: GateOptions | undefined;
  /** The broker's rack or zone. */
  readonly zone?: string | undefined;
  /** The broker's share of the shards, relative to the other brokers: 1 to 1,000; 1 by default. */
  readonly weight?: number | undefined;
  /** The most copies that may be placed on the broker. */
  readonly maxShards?: number | undefined;
  /** The labels by which the constraints of resources select this broker. */
  readonly labels?: Readonly<Record<string, string>> | undefined;
  /** How long `position` and `progress` may take, ms; 5,000 by default. */
  readonly answerMs?: number | undefined;
  /** How long `standBy` and `lead` may take, and `follow` may go without a call of `onProgress`, ms; 30,000 by default. */
  readonly roleMs?: number | undefined;
  /** How long a hand-over waits for the work of `run` and the answers in the gate, ms; 5,000 by default, at most 60,000. Longer calls end with `outcome_unknown`. */
  readonly handOverMs?: number | undefined;
  /** With `true`, the default, the cluster refuses more shards for this broker's resources, since nothing would move their keys' data. */
  readonly fixedShards?: boolean | undefined;
  /** How long a copy that is set aside stays on the disk, unless it is kept for an operator, ms; a day by default. */
  readonly keepDroppedMs?: number | undefined;
  /** With `true`, the shards of a crashed broker need not wait for its lease. Set it only if all reads and writes pass through `run` or the gate. */
  readonly reportDeath?: boolean | undefined;
  /** How long joining may take, ms; 10,000 by default. */
  readonly timeoutMs?: number | undefined;
  /** A logger such as pino's. By default, warnings are written to standard error. */
  readonly log?: BrokerLog | undefined;
  /** Replaces the system's randomness. */
  readonly random?: Random | undefined;
}

export const COPIES_RULES: Rules<CopiesOptions<Copy>> = {
  ...BROKER_RULES,
  clusterId: required(TEXT),
  directory: required(TEXT),
  open: required(FUNCTION),
  addresses: OBJECT,
  gate: OBJECT,
  maxShards: wholeNumber(0),
  answerMs: wholeNumber(100, 600_000),
  roleMs: wholeNumber(100, 3_600_000),
  handOverMs: wholeNumber(0, MAX_TRAIT_MS),
  fixedShards: FLAG,
  keepDroppedMs: wholeNumber(0),
  log: withMethods('info', 'warn'),
};

/** Returns the labels to register with: the program's own, and those that tell the cluster of its options. */
export function labelsOf({
  labels,
  handOverMs,
  fixedShards = true,
}: CopiesOptions<Copy>): Record<string, string> {
  return { ...labels, ...traitLabels({ handOverMs, fixedShards: fixedShards || undefined }) };
}
