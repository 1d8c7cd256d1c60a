import type { Place } from '../../src/backup/index.ts';
import type { startNode } from '../../src/server.ts';
import { SimDisk, type SimDiskCopy } from '../world/disk.ts';
import { SimNetwork } from '../world/net.ts';
import { SimProcess, type SimWorld } from '../world/world.ts';

type Platform = Pick<Parameters<typeof startNode>[0], 'clock' | 'random' | 'net' | 'disk'>;

/** The hosts of a site, each with a disk and at most one process. */
export class Machines {
  readonly world: SimWorld;
  readonly network: SimNetwork;
  readonly #disks = new Map<string, SimDisk>();
  readonly #processes = new Map<string, SimProcess>();
  readonly #wallOffsetsMs = new Map<string, number>();
  #lives = 0;

  constructor(world: SimWorld) {
    this.world = world;
    this.network = new SimNetwork(world, { lossyPaths: [] });
  }

  /** How many processes have begun. */
  get lives(): number {
    return this.#lives;
  }

  /** Begins a process in place of the host's last one. */
  begin(host: string): Platform {
    const disk = this.kill(host);
    const wallOffsetMs = this.#wallOffsetsMs.get(host) ?? 0;
    const process = new SimProcess(this.world, host, { life: ++this.#lives, driftPart: 0, wallOffsetMs });
    this.#processes.set(host, process);
    const { clock, random } = process;
    return { clock, random, net: this.network.netOf(process), disk: disk.diskOf(process) };
  }

  /** Returns the host's latest process. */
  processOf(host: string): SimProcess {
    const process = this.#processes.get(host);
    if (process === undefined) throw new Error(`${host} has had no process`);
    return process;
  }

  /** Ends the host's process as an uncaught error does. */
  exit(host: string): void {
    this.#processes.get(host)?.beginExit('a bug');
    this.kill(host);
  }

  kill(host: string): SimDisk {
    this.#processes.get(host)?.kill();
    const disk = this.disk(host);
    disk.settle(false);
    return disk;
  }

  /** Sets the host's wall clock this far ahead of the true time, for its present process and later ones. */
  setClock(host: string, aheadMs: number): void {
    this.#processes.get(host)?.clock.jumpWall(aheadMs - (this.#wallOffsetsMs.get(host) ?? 0));
    this.#wallOffsetsMs.set(host, aheadMs);
  }

  /** Makes each message take time in the host's present process. */
  slowDown(host: string, workMs: SimProcess['workMs']): void {
    const process = this.#processes.get(host);
    if (process !== undefined) process.workMs = workMs;
  }

  /** Takes a snapshot of the host's volume, while its process runs. */
  snapshot(host: string): SimDiskCopy {
    return this.disk(host).copy();
  }

  /** Ends the host's process, and returns its data directory for a command that works on it. */
  directoryOf(host: string): Place {
    const { disk, random, clock } = this.begin(host);
    return { disk, random, directory: 'data', wallMs: clock.wallNow() };
  }

  /** Returns the data directory in a snapshot, on a machine of its own. */
  directoryIn(snapshot: SimDiskCopy): Place {
    const host = `reader-${this.#lives}`;
    this.disk(host).restore(snapshot);
    const place = this.directoryOf(host);
    this.#disks.delete(host);
    return place;
  }

  disk(host: string): SimDisk {
    const disk = this.#disks.get(host) ?? new SimDisk(this.world, host);
    this.#disks.set(host, disk);
    return disk;
  }
}
