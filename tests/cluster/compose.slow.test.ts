import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, expect, it } from 'vitest';
import { freePorts, Process, until } from '../support/processes/cluster.ts';
import { localCommandLines, readCompose } from '../support/processes/compose.ts';
import { adminOf } from '../support/processes/secured-cluster.ts';

const directory = mkdtempSync(join(tmpdir(), 'evenkeel-compose-'));
let running: Process[] = [];

afterEach(async () => {
  await Promise.all(running.map((node) => node.kill()));
  rmSync(directory, { recursive: true, force: true });
});

it('the compose file starts a secured quorum once, and its unchanged command lines restart it with the same state', async () => {
  const compose = readCompose();
  const names = Object.keys(compose.services);
  const ports = await freePorts(2 * names.length);
  const port = (n: number): number => ports[n] ?? 0;
  const places = Object.fromEntries(
    names.map((name, n) => [
      name,
      { clientPort: port(2 * n), peerPort: port(2 * n + 1), directory: join(directory, name) },
    ]),
  );
  const secrets = join(directory, 'secrets');
  const { init = [], ...lines } = localCommandLines(compose, places, secrets);
  const addresses = names.map((_, n) => `127.0.0.1:${port(2 * n)}`);
  const start = async (): Promise<void> => {
    expect((await new Process(init).exited).code).toBe(0);
    running = Object.values(lines).map((line) => new Process(line));
    await Promise.all(running.map((node) => node.line(/^ready /)));
    for (const address of addresses) {
      expect((await fetch(`http://${address}/livez`)).status).toBe(200);
      await until(`${address} to be ready`, async () => (await fetch(`http://${address}/readyz`)).ok);
    }
  };

  await start();
  const clients = addresses.map((address) => adminOf(secrets, [address]));
  await clients[0]?.call('resource.create', { kind: 'stream', name: 'orders', shards: 12 });
  await Promise.all(running.map((node) => node.kill()));
  await start();
  for (const client of clients) {
    const { items } = await client.call('resource.list');
    client.close();
    expect(items.map(({ name }) => name)).toEqual(['orders']);
  }
});
