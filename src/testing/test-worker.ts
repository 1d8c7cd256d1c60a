import type { WorkerOptions } from '../client/index.ts';
import { parseResource } from '../client/keys.ts';
import { WorkerSession } from '../client/worker/session.ts';
import type { Clock } from '../platform/clock.ts';
import type { Net } from '../platform/net/net.ts';
import { CuttableNet } from './cuttable-net.ts';

interface TestWorkerHost {
  readonly clock: Clock;
  readonly net: Net;
  readonly endpoints: readonly string[];
  /** Called when the worker has joined, is leaving, or has lost its lease. */
  readonly onStateChange: () => void;
}

/** What a test cluster knows of a worker, and can do to it. */
export interface TestWorker {
  readonly net: CuttableNet;
  /** Whether the worker runs, and can reach the cluster. */
  readonly isPresent: boolean;
  /** Whether the worker has a lease and a connection, and is not closing. */
  readonly isServing: boolean;
  /** The epochs of the shards that are activated and not released, by a name such as `stream:jobs/3`. */
  readonly active: ReadonlyMap<string, number>;
  kill(): void;
}

/** Creates the session of a worker whose connection options are those of the test cluster, whatever the program gave. */
export function createTestWorker<Name extends string, State>(
  options: WorkerOptions<Name, State>,
  { clock, endpoints, onStateChange, ...host }: TestWorkerHost,
): { readonly session: WorkerSession<Name, State>; readonly control: TestWorker } {
  const {
    token: _token,
    tokenFile: _file,
    ca: _ca,
    cert: _cert,
    key: _key,
    clusterId: _id,
    ...own
  } = options;
  const net = new CuttableNet(host.net);
  const active = new Map<string, number>();
  // Once this is set, the program's callbacks are no longer called, as in a killed process.
  let isKilled = false;
  const workerClock: Clock = {
    now: () => clock.now(),
    wallNow: () => clock.wallNow(),
    clearTimeout: (timer) => clock.clearTimeout(timer),
    defer: (callback) => clock.defer(callback),
    // After a kill, timers fire at once, so that a wait for a handler does not keep the test's process alive.
    setTimeout: (callback, delayMs) => clock.setTimeout(callback, isKilled ? 0 : delayMs),
  };
  const session = new WorkerSession<Name, State>({
    ...own,
    net,
    clock: workerClock,
    endpoints,
    onDeactivate: options.onDeactivate && ((shard) => (isKilled ? undefined : options.onDeactivate?.(shard))),
    onError(error) {
      // Without `onError`, the errors of a worker that the test has cut off are not printed, since the test
      // intended them.
      if (isKilled || (net.isCut && options.onError === undefined)) return;
      if (options.onError !== undefined) options.onError(error);
      else process.stderr.write(`evenkeel: worker ${options.id}: ${error.message}\n`);
    },
    onEvent(event) {
      if (event.type === 'state') onStateChange();
      else {
        const name = `${parseResource(event.resource).key}/${event.shard}`;
        if (event.type === 'activated') active.set(name, event.epoch);
        else active.delete(name);
      }
      if (!isKilled) options.onEvent?.(event);
    },
  });
  const control: TestWorker = {
    net,
    active,
    get isPresent() {
      return session.state !== 'stopped' && !net.isCut;
    },
    get isServing() {
      return session.isInTouch;
    },
    kill() {
      isKilled = true;
      net.cut();
      session.stop();
    },
  };
  return { session, control };
}
