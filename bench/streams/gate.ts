/**
 * The gate of the Valkey example, beside direct connections that wait for the same two followers. A direct write is followed by
 * `WAIT`, and a direct read waits for nothing. The two ways take turns. It needs `valkey-server` or `redis-server`.
 *   npm run bench -- gate
 */
import type { Valkey } from 'iovalkey';
import { ValkeyHosts } from '../../tests/support/processes/valkey.ts';
import { median } from '../support/load.ts';

const ROUNDS = 5;
const ROUND_MS = 1_500;

type Command = (client: Valkey) => Promise<unknown>;

const COMMANDS: Record<string, Record<'gate' | 'direct', Command>> = {
  reads: { gate: (client) => client.get('key'), direct: (client) => client.get('key') },
  writes: {
    gate: (client) => client.incr('key'),
    direct: (client) => Promise.all([client.incr('key'), client.wait(2, 0)]),
  },
};

/** Returns the commands a second. */
async function round(clients: readonly Valkey[], command: Command): Promise<number> {
  const endMs = performance.now() + ROUND_MS;
  let count = 0;
  const repeat = async (client: Valkey): Promise<void> => {
    for (; performance.now() < endMs; count++) await command(client);
  };
  await Promise.all(clients.map(repeat));
  return (1_000 * count) / ROUND_MS;
}

const hosts = await ValkeyHosts.start();
try {
  await hosts.join(['h1', 'h2', 'h3']);
  await hosts.create('kv', 1);
  const { copyAddress = '' } = hosts.router.route('kv', 'key') ?? {};
  const gated = Array.from({ length: 64 }, () => hosts.client(hosts.gateOf('key')));
  const direct = gated.map(() => hosts.connect('kv', copyAddress));
  await round(gated, COMMANDS['writes']!.gate);
  console.log('| commands | clients | through the gate, a second | direct | ratio |');
  console.log('| --- | ---: | ---: | ---: | ---: |');
  for (const [name, command] of Object.entries(COMMANDS)) {
    for (const clients of [1, 64]) {
      const rates: [number[], number[]] = [[], []];
      for (let n = 0; n < ROUNDS; n++) {
        rates[0].push(await round(gated.slice(0, clients), command.gate));
        rates[1].push(await round(direct.slice(0, clients), command.direct));
      }
      const [own, other] = [median(rates[0]), median(rates[1])];
      const cells = [own, other].map((rate) => Math.round(rate).toLocaleString('en-US'));
      console.log(`| ${[name, clients, ...cells, (own / other).toFixed(2)].join(' | ')} |`);
    }
  }
  for (const client of gated) client.disconnect();
} finally {
  await hosts.stop();
}
