import { SimDisk, SimNetwork, SimProcess, SimWorld } from '../../../sim/index.ts';

const DEFAULT_BOUND_MS = 60_000;

/** Hosts with disks on one network, in virtual time. Nothing runs unless the test lets time pass. */
export class VirtualWorld {
  readonly world: SimWorld;
  readonly network: SimNetwork;
  readonly disks = new Map<string, SimDisk>();
  #lives = 0;

  constructor(seed = 1) {
    this.world = new SimWorld(seed);
    this.network = new SimNetwork(this.world, { lossyPaths: [] });
  }

  /** The disk of a host, which outlives the host's processes. */
  disk(host: string): SimDisk {
    const disk = this.disks.get(host) ?? new SimDisk(this.world, host);
    this.disks.set(host, disk);
    return disk;
  }

  /** Starts a new process on the host. */
  process(host: string): SimProcess {
    return new SimProcess(this.world, host, { life: ++this.#lives, driftPart: 0, wallOffsetMs: 0 });
  }

  /** Lets this much time pass. */
  async advance(ms: number): Promise<void> {
    await this.world.run({ untilMs: this.world.nowMs + ms });
  }

  /** Lets time pass until the condition is true. Throws after `boundMs`. */
  async until(what: string, holds: () => boolean, boundMs = DEFAULT_BOUND_MS): Promise<void> {
    await this.world.run({ untilMs: this.world.nowMs + boundMs, until: holds });
    if (!holds()) throw new Error(`waited in vain for ${what}, for ${boundMs} virtual ms`);
  }

  /** Lets time pass until the promise has settled, and returns its value or throws its error. */
  async outcome<T>(promise: Promise<T>, boundMs = DEFAULT_BOUND_MS): Promise<T> {
    let isSettled = false;
    // The caller gets a rejection through the promise that this method returns.
    void promise.catch(() => {}).finally(() => (isSettled = true));
    await this.until('the promise settles', () => isSettled, boundMs);
    return promise;
  }
}
