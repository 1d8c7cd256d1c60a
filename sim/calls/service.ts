import { createServer } from 'node:http';
import { stateByKey, type KeyedState, type RequestShard, type Worker } from '../../src/client/index.ts';
import { WorkerSession } from '../../src/client/worker/session.ts';
import { createWorker } from '../../src/client/worker/worker.ts';
import { sleep } from '../../src/platform/waits.ts';
import type { Machines } from '../mistakes/machines.ts';
import type { Claim, Store } from '../stores/store.ts';
import type { SimRandom } from '../world/random.ts';
import type { Ledger } from './ledger.ts';
import type { WorkerNetwork } from './network.ts';
import type { CallScene } from './scene.ts';

const RESOURCE = 'accounts';
const KEYS = 60;
const QUERY_MS = 5;
const CONSUMER_PAUSE_MS = 500;

interface Account extends Pick<Claim, 'epoch' | 'sequence'> {
  readonly changes: Set<number>;
}

type State = KeyedState<Account>;

interface Message {
  readonly id: number;
  /** The keys that are still to be called. */
  readonly path: readonly string[];
}

export interface Site {
  readonly scene: CallScene;
  readonly random: SimRandom;
  readonly machines: Machines;
  readonly network: WorkerNetwork;
  readonly store: Store;
  readonly ledger: Ledger;
  readonly endpoints: readonly string[];
  /** What the workers have reported. */
  readonly errors: string[];
}

/** One process of the service. */
export interface Pod {
  readonly worker: Worker<string, State>;
  /** How many calls of `call` have not ended. */
  open: number;
  /** Makes a call through some keys. */
  call(): Promise<void>;
}

/** Starts a worker whose handler changes its key, and then calls the next key. Each shard also has a consumer that makes calls. */
export async function startPod(site: Site, id: string, release: string): Promise<Pod> {
  const { scene, machines, network, store, ledger, endpoints, errors } = site;
  const { clock, random, net } = machines.begin(id);
  const pool = store.connect(clock, () => ({ ms: QUERY_MS, end: 'answers' }));
  const send = async ([key, ...path]: readonly string[]): Promise<void> => {
    const options = { ordered: scene.isOrdered };
    if (key !== undefined)
      await ledger.call(id, key, (number) => worker.call(RESOURCE, key, { id: number, path }, options));
  };
  const answer = async (message: Message, { key, state }: RequestShard<string, State>): Promise<number> => {
    ledger.begin(message.id);
    await sleep(clock, random.nextUint32() % scene.handlerMs);
    await state.use(key, async (account) => {
      if (!scene.isPlanned) await pool.add(key, account, message.id);
      account.changes.add(message.id);
    });
    await send(message.path);
    return message.id;
  };
  const session = new WorkerSession<string, State>({
    ...{ id, release, address: `http://${id}`, endpoints, clock, random, net, timeoutMs: 60_000 },
    resources: { [RESOURCE]: { shards: scene.shards } },
    onError: ({ message }) => void errors.push(`${id}: ${message}`),
    onCall: { [RESOURCE]: answer },
    async onShard({ signal }) {
      for (; !signal.aborted; await sleep(clock, CONSUMER_PAUSE_MS)) await send(drawPath(site));
    },
    ...stateByKey<Account>({
      clock,
      load: async (key, call) => ({
        epoch: call.epoch,
        sequence: call.sequence,
        changes: await pool.load(key, call),
      }),
      ...(scene.isPlanned && { save: (key, { changes }, call) => pool.save(key, call, changes) }),
    }),
  });
  // The library keeps a worker that has not stopped, and with it the whole world.
  machines.processOf(id).onEnd(() => session.stop());
  const server = createServer();
  const agent = network.attach(machines.processOf(id), server);
  await session.join();
  const worker: Pod['worker'] = createWorker(id, session);
  worker.serve(server, { resource: RESOURCE, key: () => null, agent });
  const pod: Pod = {
    worker,
    open: 0,
    async call() {
      pod.open++;
      await send(drawPath(site));
      pod.open--;
    },
  };
  return pod;
}

function drawPath({ scene, random }: Site): string[] {
  const numbers = Array.from({ length: scene.depth }, () => random.below(KEYS));
  return (scene.isOrdered ? [...new Set(numbers)].sort((a, b) => a - b) : numbers).map((n) => `k${n}`);
}
