import { readFileSync } from 'node:fs';
import type { Socket } from 'node:net';
import { WebSocket } from 'ws';

const WARM_UP_CALLS = 20_000;
const MAX_WARM_UP_MS = 10_000;

/** The CPU seconds (user and system) that a process has used. Linux only. */
export function cpuSeconds(pid: number): number {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]?.split(' ') ?? [];
  return (Number(fields[11]) + Number(fields[12])) / 100;
}

export function percentile(sorted: readonly number[], share: number): number {
  return sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * share))] ?? Number.NaN;
}

export function median(values: readonly number[]): number {
  return percentile(
    [...values].sort((a, b) => a - b),
    0.5,
  );
}

/** A plain JSON-RPC connection without retries, so that only the server is measured. */
export class RpcSocket {
  private readonly socket: WebSocket;
  private readonly pending = new Map<
    number,
    { resolve: (value: unknown) => void; reject: (error: Error) => void }
  >();
  private next = 1;
  private stream: Socket | null = null;
  /** Called for each `watch.changes`. */
  onChanges: () => void = () => undefined;

  private constructor(socket: WebSocket) {
    this.socket = socket;
    socket.once('upgrade', (response) => (this.stream = response.socket));
    socket.on('message', (data: Buffer) => {
      const answer = JSON.parse(data.toString('utf8')) as {
        id: number;
        method?: string;
        result?: unknown;
        error?: { message: string };
      };
      if (answer.method === 'watch.changes') this.onChanges();
      const waiting = this.pending.get(answer.id);
      this.pending.delete(answer.id);
      if (answer.error) waiting?.reject(new Error(answer.error.message));
      else waiting?.resolve(answer.result);
    });
    const fail = (): void => {
      for (const { reject } of this.pending.values()) reject(new Error('connection lost'));
      this.pending.clear();
    };
    socket.on('close', fail);
    socket.on('error', fail);
  }

  static async connect(address: string, credentials?: { ca: string; token: string }): Promise<RpcSocket> {
    const socket = new WebSocket(`${credentials ? 'wss' : 'ws'}://${address}/rpc`, {
      perMessageDeflate: false,
      ...(credentials && { ca: credentials.ca, headers: { authorization: `Bearer ${credentials.token}` } }),
    });
    const connection = new RpcSocket(socket);
    await new Promise<void>((resolve, reject) => {
      socket.once('open', resolve);
      socket.once('error', reject);
    });
    return connection;
  }

  get bytesRead(): number {
    return this.stream?.bytesRead ?? 0;
  }

  call(method: string, params: Readonly<Record<string, unknown>>): Promise<unknown> {
    const id = this.next++;
    return new Promise((resolve, reject) => {
      if (this.socket.readyState !== WebSocket.OPEN) {
        reject(new Error('connection lost'));
        return;
      }
      this.pending.set(id, { resolve, reject });
      this.gather();
      this.socket.send(JSON.stringify({ jsonrpc: '2.0', id, method, params }));
    });
  }

  close(): void {
    this.socket.terminate();
  }

  /** Sends the requests of one turn in one write, so that the generator needs little CPU. */
  private gather(): void {
    if (this.stream?.writableCorked !== 0) return;
    this.stream.cork();
    process.nextTick(() => this.stream?.uncork());
  }
}

/**
 * Keeps `inFlight` calls in flight for `durationMs`.
 * @returns the sorted latencies and the time that it really took, ms
 */
export async function load(
  call: (n: number) => Promise<unknown>,
  inFlight: number,
  durationMs: number,
): Promise<{ latencies: number[]; elapsedMs: number }> {
  const latencies: number[] = [];
  const start = performance.now();
  let n = 0;
  const worker = async (): Promise<void> => {
    while (performance.now() - start < durationMs) {
      const sent = performance.now();
      await call(n++);
      latencies.push(performance.now() - sent);
    }
  };
  await Promise.all(Array.from({ length: inFlight }, worker));
  return { latencies: latencies.sort((a, b) => a - b), elapsedMs: performance.now() - start };
}

/** Runs calls until the code is compiled, or until the time is over. */
export async function warmUp(call: (n: number) => Promise<unknown>): Promise<void> {
  const endMs = performance.now() + MAX_WARM_UP_MS;
  for (let calls = 0; calls < WARM_UP_CALLS && performance.now() < endMs;) {
    const { latencies } = await load(call, 64, 500);
    calls += latencies.length;
  }
}

export interface Figures {
  readonly perSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  /** Of all servers, for each call. */
  readonly cpuUs: number;
  /** How much of a core this process has used. */
  readonly generatorCores: number;
}

/** Runs a load against the processes `pids`. */
export async function figuresOf(
  call: (n: number) => Promise<unknown>,
  pids: readonly number[],
  inFlight: number,
  seconds: number,
): Promise<Figures> {
  const used = (): number => pids.reduce((sum, pid) => sum + cpuSeconds(pid), 0);
  const before = used();
  const ownBefore = cpuSeconds(process.pid);
  const { latencies, elapsedMs } = await load(call, inFlight, seconds * 1_000);
  return {
    perSecond: (latencies.length * 1_000) / elapsedMs,
    p50Ms: percentile(latencies, 0.5),
    p99Ms: percentile(latencies, 0.99),
    cpuUs: ((used() - before) * 1e6) / latencies.length,
    generatorCores: ((cpuSeconds(process.pid) - ownBefore) * 1_000) / elapsedMs,
  };
}

/**
 * Prints a row for each number in flight: commits a second, latency, and CPU of the servers for each commit.
 */
export async function measure(
  call: (n: number) => Promise<unknown>,
  pids: readonly number[],
  options: { readonly inFlight: readonly number[]; readonly seconds: number },
): Promise<void> {
  await warmUp(call);
  console.log('in flight  commits/s   p50 ms   p99 ms  server CPU us/commit');
  for (const inFlight of options.inFlight) {
    const { perSecond, p50Ms, p99Ms, cpuUs } = await figuresOf(call, pids, inFlight, options.seconds);
    const cells = [
      String(inFlight).padStart(9),
      perSecond.toFixed(0).padStart(10),
      p50Ms.toFixed(2).padStart(8),
      p99Ms.toFixed(2).padStart(8),
      cpuUs.toFixed(0).padStart(21),
    ];
    console.log(cells.join(' '));
  }
}

/** Parses `1,16,64`. */
export function numbers(list: string): number[] {
  return list.split(',').map(Number);
}
