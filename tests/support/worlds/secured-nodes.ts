import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { mintToken } from '../../../src/access/index.ts';
import { AdminClient, type TokenSource } from '../../../src/client/index.ts';
import {
  createLevelDisk,
  createLogger,
  createSystemClock,
  createSystemRandom,
  createWebSocketNet,
  readServeConfig,
  startNode,
  type RunningNode,
} from '../../../src/index.ts';
import { freePorts } from '../processes/cluster.ts';

/** Whole nodes in this process, on real sockets, that ask for credentials. */
export class SecuredNodes {
  readonly directory = mkdtempSync(join(tmpdir(), 'evenkeel-test-'));
  readonly bootstrap = mintToken(createSystemRandom());
  nodes: RunningNode[] = [];
  log = '';
  /** By how much the nodes' wall clocks are ahead. */
  aheadMs = 0;
  admin!: AdminClient;
  readonly #clients: AdminClient[] = [];

  async start(count: number, flags: Record<string, string> = {}): Promise<this> {
    const adminVerifierFile = join(this.directory, 'admin.verifier');
    writeFileSync(adminVerifierFile, `${this.bootstrap.verifier}\n`);
    const ports = await freePorts(count);
    const members = ports.map((port, n) => `n${n + 1}=127.0.0.1:${port}`).join(',');
    const shared = {
      clusterId: 'test',
      members,
      listen: '127.0.0.1:0',
      initialClusterState: 'new',
      diskReserve: '0',
      adminVerifierFile,
    };
    const starts = ports.map((_, n) => {
      const nodeId = `n${n + 1}`;
      const dataDir = join(this.directory, nodeId);
      return startNode({
        config: readServeConfig({ ...shared, nodeId, dataDir, auditLog: `${dataDir}.audit`, ...flags }, {}),
        clock: { ...createSystemClock(), wallNow: () => Date.now() + this.aheadMs },
        net: createWebSocketNet(),
        disk: createLevelDisk(),
        random: createSystemRandom(),
        logger: createLogger({
          level: 'debug',
          node: nodeId,
          destination: { write: (line) => void (this.log += line) },
        }),
        onFatal: (error) => {
          throw error;
        },
      });
    });
    this.nodes = await Promise.all(starts);
    this.admin = this.client(this.bootstrap.token);
    await this.admin.call('raft.status');
    return this;
  }

  address(node = 0): string {
    return this.nodes[node]!.address;
  }

  client(token: TokenSource | undefined, node = 0): AdminClient {
    const client = new AdminClient({
      net: createWebSocketNet(),
      clock: createSystemClock(),
      endpoints: [this.address(node)],
      token,
      timeoutMs: 30_000,
    });
    this.#clients.push(client);
    return client;
  }

  async token(name: string, role: string, expiresInMs: number | null = null): Promise<{ token: string }> {
    const { token } = await this.admin.call('security.token.create', { name, role, expiresInMs });
    return { token };
  }

  /** Reads the audit file of a node. */
  audit(node = 0): Record<string, unknown>[] {
    const lines = readFileSync(join(this.directory, `n${node + 1}.audit`), 'utf8')
      .split('\n')
      .slice(0, -1);
    return lines.map((line) => JSON.parse(line) as Record<string, unknown>);
  }

  async stop(): Promise<void> {
    for (const client of this.#clients) client.close();
    await Promise.all(this.nodes.map((node) => node.stop()));
    rmSync(this.directory, { recursive: true });
  }
}
