import {
  AdminClient,
  BrokerClient,
  connectRouter,
  joinCluster,
  type EvenkeelError,
  type RouterOptions,
  type Worker,
  type WorkerOptions,
} from '../../../src/client/index.ts';
import type { SimProcess } from '../../../sim/index.ts';
import type { ServerLife } from './server-life.ts';
import { ServerWorld } from './server-world.ts';

/** Three nodes, and the workers and routers of a sharded service, in one simulated world. */
export class ServiceWorld extends ServerWorld {
  nodes: ServerLife[] = [];
  admin!: AdminClient;
  /** By id: the last worker that has joined. */
  readonly joined = new Map<string, Worker<string, unknown> & { process: SimProcess }>();

  static async start(seed = 1) {
    const world = new ServiceWorld(seed);
    await world.connect();
    return world;
  }

  protected async connect() {
    this.nodes = await this.quorum();
    this.admin = new AdminClient(this.connection(this.process('admin')));
  }

  connection(process: SimProcess) {
    const endpoints = ['n1:7401', 'n2:7401', 'n3:7401'];
    return { net: this.network.netOf(process), clock: process.clock, random: process.random, endpoints };
  }

  call: AdminClient['call'] = (method, ...params) => this.outcome(this.admin.call(method, ...params));

  /** Joins a worker, by default of `jobs` with 8 shards. */
  async worker<State = undefined>(id: string, options: Partial<WorkerOptions<string, State>> = {}) {
    const process = this.process(id);
    const errors: EvenkeelError[] = [];
    const worker = await this.outcome(
      joinCluster({
        ...this.connection(process),
        id,
        address: `http://${id}`,
        resources: { jobs: { shards: 8 } },
        onError: (error) => errors.push(error),
        ...options,
      }),
    );
    const joined = Object.assign(worker, { process, errors });
    this.joined.set(id, joined);
    return joined;
  }

  /** Joins workers, and waits until they share the shards equally. */
  async workers<const Ids extends string[], State = undefined>(
    ids: Ids,
    options: Partial<WorkerOptions<string, State>> = {},
  ) {
    const workers: Awaited<ReturnType<typeof this.worker<State>>>[] = [];
    for (const id of ids) workers.push(await this.worker(id, options));
    const total = Object.values(options.resources ?? { jobs: { shards: 8 } }).reduce(
      (n, r) => n + r.shards,
      0,
    );
    await this.until('equal shares', () => workers.every((w) => w.shards().length === total / ids.length));
    return workers as { [K in keyof Ids]: (typeof workers)[number] };
  }

  /** Registers an ordinary broker that confirms every shard. */
  async broker(id: string) {
    const confirm = () => {
      const rows = [...client.view.assignments.values()].filter(({ state }) => state === 'assigning');
      client.confirm(rows).catch(() => {});
    };
    const client: BrokerClient = new BrokerClient({
      ...this.connection(this.process(id)),
      registration: { id, addresses: { copy: `${id}:2`, data: `${id}:1` } },
      handlers: { onView: confirm },
    });
    client.start();
    await this.until('a lease', () => client.hasLease());
    return client;
  }

  async router(options: RouterOptions = {}) {
    const process = this.process('router');
    const errors: EvenkeelError[] = [];
    const onError = (error: EvenkeelError) => errors.push(error);
    const router = await this.outcome(connectRouter({ ...this.connection(process), onError, ...options }));
    return { ...router, process, errors };
  }
}
