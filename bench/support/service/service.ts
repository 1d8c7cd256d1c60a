import { setTimeout as sleep } from 'node:timers/promises';
import type { Process } from '../../../tests/support/processes/cluster.ts';
import type { Result, System, WorkerSettings } from './system.ts';
import { LONG_WAIT_MS, Traffic } from './traffic.ts';

/** Level shards must stay where they are for this long. It is more than any system here waits between two steps. */
const QUIET_MS = 3_500;

export interface WorkerProcess {
  readonly ids: readonly string[];
  readonly process: Process;
}

/** The worker processes of one system, under traffic. */
export class Service {
  readonly system: System;
  /** The processes that should serve, the oldest first. */
  readonly members: WorkerProcess[] = [];
  readonly #traffic: Traffic;
  readonly #limitMs: number;
  readonly #spawned: Process[] = [];
  #nextId = 1;
  #beganAtMs = 0;

  constructor(system: System, limitMs: number) {
    this.system = system;
    this.#limitMs = limitMs;
    this.#traffic = new Traffic(system);
  }

  /** Starts processes that have not joined yet, so that no scene measures how long Node loads modules. */
  prepare(
    processes: number,
    {
      workersEach = 1,
      release = 'v1',
      loadMs = 0,
      fault,
      ids: givenIds,
    }: { workersEach?: number } & Partial<WorkerSettings> = {},
  ): Promise<WorkerProcess[]> {
    const prepareOne = async (): Promise<WorkerProcess> => {
      const ids = givenIds ?? Array.from({ length: workersEach }, () => `w${this.#nextId++}`);
      const process = await this.system.spawnWorker({ ids, release, loadMs, fault });
      this.#spawned.push(process);
      await process.line(/^loaded$/);
      return { ids, process };
    };
    return Promise.all(Array.from({ length: processes }, prepareOne));
  }

  async join(prepared: readonly WorkerProcess[]): Promise<void> {
    this.members.push(...prepared);
    for (const { process } of prepared) process.child.kill('SIGUSR2');
    await Promise.all(prepared.map(({ process }) => process.line(/^joined$/)));
    this.#traffic.start();
  }

  /** Signals the oldest process, which is then no longer a member. */
  signalOldest(signal: NodeJS.Signals): Process {
    const { process } = this.members.shift()!;
    process.child.kill(signal);
    return process;
  }

  /** How many shards the workers of a process serve. */
  shardsOf({ ids }: Pick<WorkerProcess, 'ids'>): number {
    return [...this.#traffic.owners.values()].filter((owner) => ids.includes(owner)).length;
  }

  /** Runs an event, and waits until the shards are level. */
  async measure(fewestMoves: number, event: () => unknown): Promise<Result> {
    const traffic = this.#traffic;
    traffic.reset();
    this.startClock();
    await event();
    const endedAtMs = performance.now();
    const hasSettled = (): boolean =>
      this.#isLevel() && performance.now() - Math.max(endedAtMs, traffic.changedAtMs) > QUIET_MS;
    const isLate = (): boolean => performance.now() - endedAtMs > this.#limitMs + QUIET_MS;
    while (!hasSettled() && !isLate()) await sleep(50);
    const levelMs = hasSettled() ? Math.max(0, traffic.changedAtMs - this.#beganAtMs) : null;
    return { levelMs, gapMs: traffic.gapMs, ...traffic.counts, fewestMoves };
  }

  /** Runs an event after which the shards are not level. */
  async watch(event: () => Promise<void>): Promise<Result> {
    this.#traffic.reset();
    await event();
    return { gapMs: this.#traffic.gapMs, ...this.#traffic.counts, fewestMoves: 0 };
  }

  /** How many keys have had a failed request in this scene. */
  get failedKeys(): number {
    return this.#traffic.failedKeys.size;
  }

  /** Whether every key has had an answer, and none is waiting long for the next. */
  get servesAllKeys(): boolean {
    const { owners, waitingMs } = this.#traffic;
    return owners.size === this.system.keys.length && waitingMs < LONG_WAIT_MS;
  }

  /** Counts the time until level from now on. */
  startClock(): void {
    this.#beganAtMs = performance.now();
  }

  /** Ends the traffic, and lets all members save their state and exit. */
  async stopInOrder(): Promise<void> {
    this.#traffic.stop();
    await sleep(LONG_WAIT_MS);
    await Promise.all(this.members.splice(0).map(({ process }) => process.kill('SIGTERM')));
  }

  async stop(): Promise<void> {
    this.#traffic.stop();
    await Promise.all(this.#spawned.map((process) => process.kill()));
    await this.system.stop();
  }

  /** Members serve every key, and each worker has at least its share, rounded down. */
  #isLevel(): boolean {
    const counts = this.members.flatMap(({ ids }) => ids).map((id) => this.shardsOf({ ids: [id] }));
    const shards = this.system.keys.length;
    return (
      this.servesAllKeys &&
      counts.reduce((sum, count) => sum + count, 0) === shards &&
      Math.min(...counts) >= Math.floor(shards / counts.length)
    );
  }
}
