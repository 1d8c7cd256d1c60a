// The two ways to build a broker with copies, behind one interface, so that every scene runs against both.
import { ReferenceBroker } from '../../src/broker/index.ts';
import { manageCopiesOn } from '../../src/client/copies/manage-copies.ts';
import { SILENT_LOGGER } from '../../src/platform/logging/logger.ts';
import type { Machines } from '../mistakes/machines.ts';
import { CLUSTER_ID } from '../mistakes/nodes.ts';
import type { SimNetwork } from '../world/net.ts';
import { SimProcess } from '../world/world.ts';
import { HostFiles, Server, type EngineSite } from './engine.ts';

export const ENDPOINTS = ['n1:7401'];
const CATALOG = 'data/catalog.json';
/** A frame of this size has room for any message but a backlog of records. */
const SMALL_FRAME_BYTES = 600;

/** A running broker. One that does not lead the shard rejects both calls. */
export interface Host {
  append(shard: string, value: number): Promise<unknown>;
  /** Returns every value of the shard. */
  read(shard: string): Promise<number[]>;
  close(): Promise<unknown>;
}

export interface Layer {
  /** Starts a broker in place of the last process on its machine. */
  start(id: string): Promise<Host>;
  /** Empties the disk of a broker that does not run. */
  wipe(id: string): void;
  /**
   * Takes a snapshot of a broker's disk. The returned function puts it back, once the broker has ended. With `keepsNotes`, only the
   * records go back, as after a crash that loses the last writes.
   */
  snapshot(id: string): (options: { readonly keepsNotes: boolean }) => void;
  /** Lets a broker talk to these others, but keeps it from catching up with them. An empty list ends that. */
  starve(id: string, leaders: readonly string[]): void;
  /** Whether the broker has set a copy aside. */
  keepsAside(id: string): boolean;
}

class Kit implements Layer {
  readonly #machines: Machines;
  readonly #keepers = new Set<string>();
  #starved: { maxFrameBytes: number }[] = [];

  constructor(machines: Machines) {
    this.#machines = machines;
  }

  async start(id: string): Promise<Host> {
    const warn = (_fields: object, text: string): void =>
      void (text.includes('set aside') && this.#keepers.add(id));
    const broker = new ReferenceBroker({
      ...{ id, clusterId: CLUSTER_ID, endpoints: ENDPOINTS, listen: `${id}:9001`, dataDir: 'data' },
      ...{ insecure: true, seedRecords: 0, copyRate: Infinity, log: { info() {}, warn } },
      ...this.#machines.begin(id),
      onStopped: (error) => this.#machines.world.fail(error),
    });
    await broker.start();
    return {
      append: (shard, value) => broker.append(shard, [Buffer.from(String(value))]),
      async read(shard) {
        const values: number[] = [];
        for (;;) {
          const { records } = await broker.read(shard, values.length);
          if (records.length === 0) return values;
          values.push(...records.map(({ payload }) => Number(Buffer.from(payload).toString())));
        }
      },
      close: () => broker.close(),
    };
  }

  wipe(id: string): void {
    this.#machines.disk(id).wipe();
  }

  snapshot(id: string): ReturnType<Layer['snapshot']> {
    const old = this.#machines.snapshot(id);
    return ({ keepsNotes }) => {
      const notes = this.#machines.snapshot(id).image.files.get(CATALOG)!;
      if (keepsNotes) old.image.files.set(CATALOG, notes);
      this.#machines.disk(id).restore(old);
    };
  }

  starve(id: string, leaders: readonly string[]): void {
    for (const link of this.#starved) link.maxFrameBytes = 0;
    this.#starved = leaders.map((leader) => this.#machines.network.link(leader, id));
    for (const link of this.#starved) link.maxFrameBytes = SMALL_FRAME_BYTES;
  }

  keepsAside(id: string): boolean {
    return this.#keepers.has(id);
  }
}

class Engines implements Layer, EngineSite {
  readonly network: SimNetwork;
  readonly servers = new Map<string, Server>();
  readonly closedPorts = new Set<string>();
  readonly starved = new Set<string>();
  readonly reconnects = true;
  readonly snapshotMs = 200;
  readonly #machines: Machines;
  readonly #files = new Map<string, HostFiles>();
  #lives = 0;

  constructor(machines: Machines) {
    this.#machines = machines;
    this.network = machines.network;
  }

  async start(id: string): Promise<Host> {
    const { clock, net, random } = this.#machines.begin(id);
    const agent = this.agentOf(id);
    const copies = await manageCopiesOn(this.filesOf(id).of(agent), {
      ...{ id, clusterId: CLUSTER_ID, endpoints: ENDPOINTS, directory: 'data', log: SILENT_LOGGER },
      ...{ clock, net, random, timeoutMs: 120_000 },
      open: (copy) => {
        const server = new Server(this, id, copy);
        agent.onEnd(() => server.process.kill());
        this.servers.set(server.address, server);
        return server;
      },
    });
    return {
      append: (shard, value) => copies.run(shard, (server, epoch) => server.write(value, epoch)),
      read: (shard) => copies.run(shard, ({ log }) => log.map(({ value }) => value)),
      close: () => copies.close(),
    };
  }

  wipe(id: string): void {
    this.filesOf(id).clear();
  }

  snapshot(id: string): ReturnType<Layer['snapshot']> {
    const files = this.filesOf(id);
    const old = [...files];
    return ({ keepsNotes }) => {
      if (!keepsNotes) files.clear();
      for (const [path, content] of old) if (!keepsNotes || path.endsWith('/log')) files.set(path, content);
    };
  }

  starve(id: string, leaders: readonly string[]): void {
    if (leaders.length > 0) this.starved.add(id);
    else this.starved.delete(id);
  }

  keepsAside(id: string): boolean {
    return [...this.filesOf(id).keys()].some((path) => /^data\/aside\/./.test(path));
  }

  filesOf(host: string): HostFiles {
    const files = this.#files.get(host) ?? new HostFiles();
    this.#files.set(host, files);
    return files;
  }

  process(name: string): SimProcess {
    return new SimProcess(this.#machines.world, name, { life: ++this.#lives, driftPart: 0, wallOffsetMs: 0 });
  }

  agentOf(host: string): SimProcess {
    return this.#machines.processOf(host);
  }
}

export const LAYERS = { kit: Kit, manageCopies: Engines };
