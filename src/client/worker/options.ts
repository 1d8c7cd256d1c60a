import { MAX_TRAIT_MS, MAX_WORK_WAIT_MS } from '../../../placement/model/broker/traits.ts';
import { resourceSettings } from '../../../placement/model/resource/resource.ts';
import { EvenkeelError } from '../../errors.ts';
import type { Random } from '../../platform/random.ts';
import { BROKER_RULES } from '../connecting/broker-rules.ts';
import type { ConnectionOptions } from '../connecting/connection-options.ts';
import { checkAddress, parseOrigin } from '../http/worker-address.ts';
import { parseResource } from '../keys.ts';
import {
  checkOptions,
  FLAG,
  FUNCTION,
  OBJECT,
  required,
  TEXT,
  wholeNumber,
  type Rules,
} from '../connecting/option-checks.ts';
import type { WorkerEvent } from './monitor.ts';

/** A shard that a worker owns. */
export interface OwnedShard<Name extends string = string> {
  /** The resource, as `resources` names it. */
  readonly resource: Name;
  /** The number of the shard, from 0. */
  readonly shard: number;
  /** The fencing number: every later owner has a higher one. Send it with writes, so that a store can refuse late ones. */
  readonly epoch: number;
  /** Aborts when the shard is handed over. If the resource is exclusive, it also aborts before the worker's lease ends. */
  readonly signal: AbortSignal;
  /**
   * Always `true` if the resource is exclusive. Otherwise it says whether the worker has a lease and an open
   * connection at the moment when you read it. It does not guarantee exclusivity: during a failover, two
   * workers can both be sure of one shard.
   */
  readonly sure: boolean;
}

/** A shard with the state that `onActivate` has returned for it. */
export interface ActiveShard<Name extends string = string, State = undefined> extends OwnedShard<Name> {
  readonly state: State;
}

/**
 * A shard as the work of `run` and `handleUpgrade` gets it. Its `signal` does not abort when a hand-over begins, so
 * the work can finish. The hand-over aborts it once the shard's requests have ended, or their time is over.
 */
export interface ServedShard<Name extends string = string, State = undefined> extends ActiveShard<
  Name,
  State
> {
  /**
   * Aborts when the shard wants to leave: when a move begins to wait for this work, and at the latest when the hand-over begins.
   * End a long poll with it. For a WebSocket or a GET of an event stream, it aborts only with the hand-over.
   */
  readonly leaving: AbortSignal;
  /**
   * Loads the shard again, as after a write of unknown outcome. No further work begins on this `state`. The calls under way
   * finish, and then `onDeactivate` and `onActivate` run. It does nothing if the shard is leaving already.
   */
  readonly reload: () => void;
}

/** The shard of a request that `serve` has routed, or of a call. */
export interface RequestShard<Name extends string = string, State = undefined> extends ServedShard<
  Name,
  State
> {
  readonly key: string;
}

/** The handlers of `onCall`, by resource. A handler gets a message and its shard, and returns the answer. */
export type CallHandlers<Name extends string = string, State = undefined> = {
  readonly [Resource in Name]?: {
    /** Answers a message. It is declared as a method, so that a handler may state a narrower type for the message. */
    answer(message: unknown, shard: RequestShard<Resource, State>): unknown;
  }['answer'];
};

/** What a worker does for one request. */
export type Work<Name extends string, State, T> = (shard: ServedShard<Name, State>) => T | Promise<T>;

export const DEFAULT_MAX_QUEUED = 100;

/** The options of `run`. */
export interface RunOptions {
  /** Whether the work waits until all earlier ordered calls with the same key have returned. */
  readonly ordered?: boolean | undefined;
  /** How many ordered calls of one key may wait; 100 by default. */
  readonly maxQueued?: number | undefined;
}

export const RUN_RULES: Rules<RunOptions> = { ordered: FLAG, maxQueued: wholeNumber(0) };

/** @throws {EvenkeelError} `invalid_argument` */
export function checkWork(owner: string, work: unknown): void {
  if (typeof work !== 'function')
    throw new EvenkeelError('invalid_argument', `${owner}: the work must be a function, not ${typeof work}`);
}

/** How a worker declares one of its resources. */
export interface ResourceOptions {
  readonly shards: number;
  /**
   * `false` creates a resource whose shards stay served while the cluster is out of reach, and may then have two owners.
   * An existing resource keeps its own setting, which the worker follows. With `true`, the worker serves only with a lease.
   */
  readonly exclusive?: boolean | undefined;
}

/** A shard that is about to move to this worker. */
export interface IncomingShard<Name extends string = string> extends Pick<
  OwnedShard<Name>,
  'resource' | 'shard'
> {
  /** The id of the worker that still owns and changes the shard. */
  readonly from: string;
  /** Aborts when `onActivate` will not get the result: the move is called off, or `prepareMs` is over. */
  readonly signal: AbortSignal;
}

/** A shard that a worker has just got. */
export interface NewShard<Name extends string = string, Prepared = unknown> extends OwnedShard<Name> {
  /** What `onPrepare` has returned. Absent after a failover, and whenever `onPrepare` has not finished. */
  readonly prepared?: Prepared;
}

/** The options of `joinCluster`. */
export interface WorkerOptions<
  Name extends string = string,
  State = undefined,
  Prepared = unknown,
  Handlers = unknown,
> extends ConnectionOptions {
  /** Names this worker among the brokers of the cluster. No two running processes may share it. */
  readonly id: string;
  /** Where other workers and routers reach this worker, such as `http://10.0.0.7:8080`. Routers take any form. */
  readonly address?: string | undefined;
  /** The resources to work on, by name: `jobs`, or `cache:sessions`. Missing ones are created. */
  readonly resources: Readonly<Record<Name, ResourceOptions>>;
  /** The version of your service, such as `1.4.2` or a commit. With it, a deploy moves each shard about once. */
  readonly release?: string | undefined;
  /**
   * Called before a planned move to this worker, while the old owner still serves the shard. Do the slow part of loading
   * here, and only read. `onActivate` gets the result as `prepared`, and catches up. A failover skips it.
   */
  readonly onPrepare?: ((shard: IncomingShard<NoInfer<Name>>) => Prepared | Promise<Prepared>) | undefined;
  /** How long a move waits for `onPrepare`, ms; 10,000 by default. */
  readonly prepareMs?: number | undefined;
  /**
   * Called first for each shard that the worker gets. It loads the shard and returns its state, which `run` and the other
   * handlers get. Requests wait for it. If it throws, it is called again as `onShard` is.
   */
  readonly onActivate?:
    ((shard: NewShard<NoInfer<Name>, NoInfer<Prepared>>) => State | Promise<State>) | undefined;
  /** How long `onActivate` may take, ms; 60,000 by default. Then its signal aborts, and the cluster moves the shard. */
  readonly activateMs?: number | undefined;
  /**
   * Called for each shard that the worker gets. It may work until the signal aborts, and a hand-over waits for it. If it
   * returns earlier, the worker still owns the shard. If it throws, it is called again after a pause, and after three
   * failures the worker asks the cluster to move the shard.
   */
  readonly onShard?: ((shard: ActiveShard<NoInfer<Name>, NoInfer<State>>) => unknown) | undefined;
  /**
   * Called once for each activated shard, when `onShard` and the requests have returned or have had `handOverMs`. A hand-over
   * waits for it. Its `signal` aborts when another worker may own the shard: then free the state, but do not save it.
   */
  readonly onDeactivate?: ((shard: ActiveShard<NoInfer<Name>, NoInfer<State>>) => unknown) | undefined;
  /**
   * For each resource, the handler that answers `worker.call` on the owner of the key. It gets the message and the shard, as a
   * route does. Other workers reach it through any HTTP server of this process that listens at `address`.
   */
  readonly onCall?: (Handlers & CallHandlers<NoInfer<Name>, NoInfer<State>>) | undefined;
  /**
   * Tests what this worker depends on, such as `() => pool.query('SELECT 1')`. It is called with each heartbeat, and passes
   * unless it throws or returns `false`. A worker whose check keeps failing, while those of the others pass, loses its shards.
   */
  readonly check?: (() => unknown) | undefined;
  /** Gets each change of the worker's state, and of the shards that it owns. */
  readonly onEvent?: ((event: WorkerEvent<NoInfer<Name>>) => void) | undefined;
  /** Gets failed handlers, refusals and lost leases. By default they are written to standard error. */
  readonly onError?: ((error: EvenkeelError) => void) | undefined;
  /**
   * How long a planned move waits for the requests and calls that run on a shard, while the worker goes on serving it, ms;
   * 300,000 by default, at most 3,600,000. With 0, the hand-over begins at once.
   */
  readonly moveWaitMs?: number | undefined;
  /** The same for a stop, ms; 0 by default, at most 3,600,000. Raise the grace period of your supervisor by as much. */
  readonly stopWaitMs?: number | undefined;
  /** How long a hand-over waits for `onShard` and the requests of a shard, ms; 5,000 by default, at most 60,000. */
  readonly handOverMs?: number | undefined;
  /** How long `onDeactivate` may take beyond `handOverMs`, ms; 5,000 by default, at most 60,000. */
  readonly saveMs?: number | undefined;
  /** How long joining may take, ms; 10,000 by default. */
  readonly timeoutMs?: number | undefined;
  /** The worker's rack or zone. */
  readonly zone?: string | undefined;
  /** The worker's share of the shards, relative to the other workers: 1 to 1,000; 1 by default. */
  readonly weight?: number | undefined;
  /** Labels by which the constraints of the resources can select this worker. */
  readonly labels?: Readonly<Record<string, string>> | undefined;
  /** If given, the worker refuses any cluster with another id. */
  readonly clusterId?: string | undefined;
  /**
   * With `false`, the shards of a crashed worker move only once its lease has ended. Set that if work can
   * outlive the process, as in a child process.
   */
  readonly reportDeath?: boolean | undefined;
  /** Replaces the system's randomness. */
  readonly random?: Random | undefined;
}

export type ShardHandlers<Name extends string, State> = Pick<
  WorkerOptions<Name, State>,
  'onPrepare' | 'onActivate' | 'onShard' | 'onDeactivate' | 'onCall'
>;

const RULES: Rules<WorkerOptions> = {
  ...BROKER_RULES,
  address: TEXT,
  resources: required({ ...OBJECT, expected: 'an object such as { jobs: { shards: 256 } }' }),
  release: TEXT,
  onPrepare: FUNCTION,
  prepareMs: wholeNumber(1, MAX_TRAIT_MS),
  onActivate: FUNCTION,
  activateMs: wholeNumber(1, 3_600_000),
  onShard: FUNCTION,
  onDeactivate: FUNCTION,
  onCall: {
    ...OBJECT,
    expected: 'an object with a handler for each resource, such as { carts(message, shard) {} }',
  },
  check: FUNCTION,
  onEvent: FUNCTION,
  onError: FUNCTION,
  moveWaitMs: wholeNumber(0, MAX_WORK_WAIT_MS),
  stopWaitMs: wholeNumber(0, MAX_WORK_WAIT_MS),
  handOverMs: wholeNumber(0, MAX_TRAIT_MS),
  saveMs: wholeNumber(0, MAX_TRAIT_MS),
  clusterId: TEXT,
};

/** One entry of `resources`. */
export interface WorkerResource<Name extends string = string>
  extends ReturnType<typeof parseResource>, ResourceOptions {
  /** The resource's name as the options spell it. */
  readonly given: Name;
}

/** Checks the options, and returns their resources. Throws `invalid_argument`. */
export function checkedResources<Name extends string, State>(
  options: WorkerOptions<Name, State>,
): WorkerResource<Name>[] {
  checkOptions('joinCluster', options, RULES);
  checkAddress(options.address);
  const { min, max } = resourceSettings.shards;
  const resources = (Object.keys(options.resources) as Name[]).map((given) => {
    const settings = options.resources[given];
    checkOptions(`joinCluster: resources.${given}`, settings, {
      shards: required(wholeNumber(min, max)),
      exclusive: FLAG,
    });
    return { ...parseResource(given), given, ...settings };
  });
  if (resources.length === 0)
    throw new EvenkeelError('invalid_argument', 'joinCluster: resources is empty: name at least one');
  if (options.onCall !== undefined) checkCallHandlers(options.onCall, resources, options.address);
  const twice = resources.find(({ key }, at) => resources.findIndex((other) => other.key === key) < at);
  if (twice !== undefined)
    throw new EvenkeelError('invalid_argument', `joinCluster: resources names ${twice.key} twice`);
  return resources;
}

function checkCallHandlers(onCall: object, resources: readonly WorkerResource[], address = ''): void {
  checkOptions(
    'joinCluster: onCall',
    onCall,
    Object.fromEntries(resources.map(({ given }) => [given, FUNCTION])),
  );
  if (parseOrigin(address) !== null) return;
  const message =
    'joinCluster: onCall needs the address of an HTTP server of this process, such as http://10.0.0.7:8080';
  throw new EvenkeelError('invalid_argument', message);
}
