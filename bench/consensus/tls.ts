/**
 * The cost of security. Two clusters of three nodes take turns in one run: one in plain text, one with TLS on every link
 * and a token. Each figure is the median of the rounds.
 *   npm run bench -- tls [--rounds 5] [--seconds 2] [--failovers 11]
 */
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { RpcLink } from '../../src/client/admin/admin-link.ts';
import { createSystemClock, createWebSocketNet, type AdminResult } from '../../src/client/index.ts';
import { withTls } from '../../src/platform/tls/tls.ts';
import { Bell } from '../../tests/support/fakes/bell.ts';
import { Cluster, until } from '../../tests/support/processes/cluster.ts';
import { credentialsIn, initSecrets, securedEnv } from '../../tests/support/processes/secured-cluster.ts';
import { cpuSeconds, load, median, warmUp } from '../support/load.ts';

const WATCHERS = 500;
const TIMEOUT_MS = 30_000;
const NODES = [0, 1, 2];
const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '5' },
    seconds: { type: 'string', default: '2' },
    failovers: { type: 'string', default: '11' },
  },
});
const roundMs = Number(values.seconds) * 1_000;

type Figures = Record<string, number>;

class Side {
  readonly cluster: Cluster;
  readonly #secrets: string | null;
  #writes = 0;

  constructor(isSecured: boolean) {
    this.cluster = new Cluster({
      flags: ['--max-requests-per-second', '0'],
      env: (node) => (this.#secrets === null ? {} : securedEnv(this.#secrets, node)),
    });
    this.#secrets = isSecured ? join(this.cluster.directory, 'secrets') : null;
  }

  async start(): Promise<void> {
    if (this.#secrets !== null) await initSecrets(this.#secrets);
    await this.cluster.reservePorts();
    await Promise.all(NODES.map((node) => this.cluster.startNode(node)));
    const link = await this.#open(await this.#leader());
    await link.request('resource.create', { kind: 'cache', name: 'bench', shards: 1 }, TIMEOUT_MS);
    await warmUp(() => this.#write(link));
    link.close();
  }

  async commits(inFlight: number): Promise<Figures> {
    const link = await this.#open(await this.#leader());
    return this.#measure(() => this.#write(link), inFlight).finally(() => link.close());
  }

  /** A commit counts once every watcher has it. */
  async watched(): Promise<Figures> {
    const writer = await this.#open(await this.#leader());
    const bell = new Bell();
    const links = [writer];
    let missing = 0;
    for (let i = 0; i < WATCHERS; i += 1) {
      const link = await this.#open(i % NODES.length);
      link.onNotification = ({ method }) => {
        if (method === 'watch.changes' && (missing -= 1) === 0) bell.ring();
      };
      await link.request('watch', {}, TIMEOUT_MS);
      links.push(link);
    }
    const write = (): Promise<unknown> => {
      missing = WATCHERS;
      return Promise.all([this.#write(writer), bell.until(() => missing <= 0)]);
    };
    return this.#measure(write, 1).finally(() => links.forEach((link) => link.close()));
  }

  /** From kill -9 of the leader to a write through another node, including the new connection to it. */
  async failover(): Promise<Figures> {
    const leader = await this.#leader();
    const killing = this.cluster.killNode(leader);
    const killedAtMs = performance.now();
    const link = await this.#open((leader + 1) % NODES.length);
    while ((await this.#write(link, 250).catch(() => null)) === null);
    const ms = performance.now() - killedAtMs;
    link.close();
    await killing;
    await this.cluster.startNode(leader);
    return { ms };
  }

  async #measure(write: () => Promise<unknown>, inFlight: number): Promise<Figures> {
    const used = (): number =>
      this.cluster.nodes.reduce((sum, node) => sum + cpuSeconds(node?.child.pid ?? 0), 0);
    const before = used();
    const { latencies, elapsedMs } = await load(write, inFlight, roundMs);
    return {
      'commits/s': (latencies.length * 1_000) / elapsedMs,
      'server CPU us/commit': ((used() - before) * 1e6) / latencies.length,
    };
  }

  #write(link: RpcLink, deadlineMs = TIMEOUT_MS): Promise<unknown> {
    const labels = { n: String((this.#writes += 1)).padEnd(256, 'x') };
    return link.request('resource.alter', { kind: 'cache', name: 'bench', labels, deadlineMs }, TIMEOUT_MS);
  }

  #open(node: number): Promise<RpcLink> {
    const credentials = this.#secrets === null ? undefined : credentialsIn(this.#secrets);
    const net = credentials === undefined ? createWebSocketNet() : withTls(createWebSocketNet(), credentials);
    return RpcLink.open(net, createSystemClock(), this.cluster.address(node), TIMEOUT_MS, credentials?.token);
  }

  /** Waits until all members are ready and have caught up. */
  #leader(): Promise<number> {
    return until('three ready members', async () => {
      const link = await this.#open(0);
      const status = await link.request('cluster.status', {}, TIMEOUT_MS).finally(() => link.close());
      const { members, leaderId } = status as AdminResult<'cluster.status'>;
      const isLevel = members.every(
        ({ ready, appliedIndex }) => ready && appliedIndex === members[0]?.appliedIndex,
      );
      return isLevel && leaderId !== null && Number(leaderId.slice(1)) - 1;
    });
  }
}

const sides = [new Side(false), new Side(true)] as const;

async function compare(what: string, rounds: string, run: (side: Side) => Promise<Figures>): Promise<void> {
  const taken: Figures[][] = [];
  while (taken.length < Number(rounds)) taken.push([await run(sides[0]), await run(sides[1])]);
  for (const unit of Object.keys(taken[0]?.[0] ?? {})) {
    const [plain = 0, secured = 0] = [0, 1].map((i) => median(taken.map((round) => round[i]?.[unit] ?? 0)));
    console.log(
      `| ${what}, ${unit} | ${plain.toFixed(0)} | ${secured.toFixed(0)} | ${(secured / plain).toFixed(2)} |`,
    );
  }
}

try {
  for (const side of sides) await side.start();
  console.log('| | plain | secured | ratio |\n| --- | --- | --- | --- |');
  for (const count of [1, 64])
    await compare(`${count} in flight`, values.rounds, (side) => side.commits(count));
  await compare(`${WATCHERS} watchers`, values.rounds, (side) => side.watched());
  await compare('failover', values.failovers, (side) => side.failover());
} finally {
  await Promise.all(sides.map(({ cluster }) => cluster.stop()));
}
