/**
 * Three etcd processes on this machine (Debian's etcd-server).
 */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { type ClientHttp2Session, connect } from 'node:http2';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePorts, until } from '../../tests/support/processes/cluster.ts';
import { grpcMessage, protobuf } from './grpc-line.ts';

interface EtcdStatus {
  readonly leader: string;
  readonly header: { readonly member_id: string };
  readonly raftAppliedIndex: string;
}

export function etcdIsInstalled(): boolean {
  try {
    execFileSync('etcd', ['--version'], { stdio: 'ignore' });
    return true;
  } catch {
    console.log('etcd is not installed (apt-get install etcd-server); it is not measured');
    return false;
  }
}

export class EtcdGroup {
  readonly #directory = mkdtempSync(join(tmpdir(), 'etcd-bench-'));
  readonly #ports: readonly number[];
  readonly #flags: readonly string[];
  readonly children: ChildProcess[] = [];

  private constructor(ports: readonly number[], flags: readonly string[]) {
    this.#ports = ports;
    this.#flags = flags;
  }

  /** `flags` go to every member. */
  static async start(flags: readonly string[] = []): Promise<EtcdGroup> {
    const group = new EtcdGroup(await freePorts(8), flags);
    for (const n of [0, 1, 2]) group.startMember(n);
    return group;
  }

  /** Starts a founding member. */
  startMember(n: number): void {
    this.#spawn(n, [0, 1, 2], 'new');
  }

  async kill(n: number): Promise<void> {
    const child = this.children[n];
    if (child?.kill('SIGKILL') === true) await once(child, 'exit');
  }

  /**
   * Adds a fourth member as a learner. Start it with `startJoined`.
   * @returns its id
   */
  async addLearner(): Promise<string> {
    const answer = await this.#changeMembers('add', { peerURLs: [this.#url(7)], isLearner: true });
    return (answer as { member: { ID: string } }).member.ID;
  }

  /** Kills the fourth member, removes it from the group and deletes its directory. */
  async removeLearner(id: string): Promise<void> {
    await this.kill(3);
    await this.#changeMembers('remove', { ID: id });
    rmSync(join(this.#directory, 'e3'), { recursive: true });
  }

  /** For a few seconds after a restart etcd refuses as unhealthy. */
  #changeMembers(verb: 'add' | 'remove', request: object): Promise<unknown> {
    return until(`etcd to ${verb} a learner`, async () => {
      const body = JSON.stringify(request);
      const answer = await fetch(`${this.#url(0)}/v3/cluster/member/${verb}`, { method: 'POST', body });
      return answer.ok && (await answer.json());
    });
  }

  startJoined(): void {
    this.#spawn(3, [0, 1, 2, 3], 'existing');
  }

  /** How far a member has applied the log. */
  async applied(n: number): Promise<number> {
    return Number((await this.#status(n)).raftAppliedIndex);
  }

  #spawn(n: number, group: readonly number[], state: 'new' | 'existing'): void {
    const members = group.map((m) => `e${m}=${this.#url(2 * m + 1)}`).join(',');
    const client = this.#url(2 * n);
    const peer = this.#url(2 * n + 1);
    const args = [
      ...['--name', `e${n}`, '--data-dir', join(this.#directory, `e${n}`), '--initial-cluster', members],
      ...['--initial-advertise-peer-urls', peer, '--listen-peer-urls', peer],
      ...['--listen-client-urls', client, '--advertise-client-urls', client],
      ...['--initial-cluster-state', state, ...this.#flags],
    ];
    this.children[n] = spawn('etcd', args, { stdio: 'ignore' });
  }

  /** The number of the member that says it leads. */
  async leader(): Promise<number> {
    const { leader } = await until('an etcd leader', async () => {
      for (const n of [0, 1, 2]) {
        const status = await this.#status(n).catch(() => null);
        if (status?.leader && status.leader === status.header.member_id) return { leader: n };
      }
      return undefined;
    });
    return leader;
  }

  /** Every member answers and knows a leader. */
  async ready(): Promise<void> {
    await until('three etcd members', async () => {
      const all = await Promise.all([0, 1, 2].map((n) => this.#status(n)));
      return all.every(({ leader }) => leader !== undefined && leader !== '0');
    });
  }

  clientPort(n: number): number {
    return this.#ports[2 * n] ?? 0;
  }

  connect(n: number): ClientHttp2Session {
    const session = connect(this.#url(2 * n));
    session.on('error', () => undefined);
    return session;
  }

  stop(): void {
    for (const child of this.children) child.kill('SIGKILL');
    rmSync(this.#directory, { recursive: true, force: true });
  }

  async #status(n: number): Promise<EtcdStatus> {
    const answer = await fetch(`${this.#url(2 * n)}/v3/maintenance/status`, {
      method: 'POST',
      body: '{}',
      signal: AbortSignal.timeout(1_000),
    });
    return (await answer.json()) as EtcdStatus;
  }

  #url(at: number): string {
    return `http://127.0.0.1:${this.#ports[at]}`;
  }
}

/** One put; rejects unless it was acknowledged within `timeoutMs`. */
export function put(
  session: ClientHttp2Session,
  key: string,
  value: Buffer,
  timeoutMs: number,
): Promise<void> {
  return new Promise((resolve, reject) => {
    const stream = session.request({
      ':method': 'POST',
      ':path': '/etcdserverpb.KV/Put',
      'content-type': 'application/grpc',
      'grpc-timeout': `${timeoutMs}m`,
      te: 'trailers',
    });
    let status = '';
    stream.on('trailers', (headers) => (status = String(headers['grpc-status'])));
    stream.on('response', (headers) => (status = String(headers['grpc-status'] ?? status)));
    stream.on('data', () => undefined);
    stream.on('error', reject);
    stream.on('close', () => (status === '0' ? resolve() : reject(new Error(`grpc-status ${status}`))));
    stream.end(grpcMessage(protobuf(Buffer.from(key), value)));
  });
}
