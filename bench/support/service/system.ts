import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Process } from '../../../tests/support/processes/cluster.ts';

/** How long a request may take, with all its attempts. */
export const REQUEST_MS = 15_000;
/** How long a worker of evenkeel may take to join. Many start at once, on a machine that may be busy. */
export const JOIN_MS = 60_000;

/** What a worker process is told. */
export interface WorkerSettings {
  /** The workers of the process. Each answers a request with its id. */
  readonly ids: readonly string[];
  readonly release: string;
  /** How long a worker needs to load a shard. */
  readonly loadMs: number;
  /** What `onActivate` of a broken release does. */
  readonly fault?: 'throws' | 'hangs' | undefined;
}

/** A running control plane of evenkeel or of a peer, so that the scenes can treat both alike. */
export interface System {
  /** One key of each shard. */
  readonly keys: readonly string[];
  /** Starts a process that prints `loaded`, joins on SIGUSR2, prints `joined`, leaves on SIGTERM, and throws on SIGHUP. */
  spawnWorker(settings: WorkerSettings): Promise<Process>;
  /** Sends a request for a key, and returns the id of the worker that has answered. */
  request(key: string): Promise<string>;
  killControlPlane(): Promise<void>;
  restartControlPlane(): Promise<void>;
  /** Kills the leading node, if the control plane has several. */
  killLeader?(): Promise<void>;
  stop(): Promise<void>;
}

/** What a scene has measured. */
export interface Result {
  /** `null` if the limit came first. Absent if the scene does not measure it. */
  readonly levelMs?: number | null;
  readonly gapMs: number;
  readonly requests: number;
  readonly failed: number;
  /** How many requests have failed with each error. Absent if the scene does not record that. */
  readonly errors?: Readonly<Record<string, number>>;
  readonly moves: number;
  readonly fewestMoves: number;
  /** What else the scene has found. */
  readonly note?: string;
}

export interface Options {
  readonly scenes: readonly string[];
  readonly workers: number;
  readonly shards: number;
  /** The workers of the scene `node`. */
  readonly crowd: number;
  readonly awayMs: number;
  readonly limitMs: number;
  /** The folder in which Effect is installed. */
  readonly effect: string;
}

/** Gets the result of each scene. */
export type Report = (scene: string, result: Result) => void;

/** Starts a program of this folder, which gets its settings as JSON. */
export function spawnProgram(file: string, settings: object): Process {
  return new Process([JSON.stringify(settings)], {}, join(import.meta.dirname, file));
}

/** While this file exists, the handlers of evenkeel's workers have no database, or shard 5 ends their processes. */
export function faultFile(fault: 'database' | 'poison'): string {
  return join(tmpdir(), `fault-${fault}`);
}

/** Returns one key of each shard. */
export function keysOf(shards: number, shardOf: (key: string) => number): string[] {
  const keys = new Map<number, string>();
  for (let n = 0; keys.size < shards; n++) keys.set(shardOf(`key-${n}`), `key-${n}`);
  return [...keys.values()];
}
