/** The attacker of `bench/consensus/floods.ts`, in a process of its own. Arguments: flood, port on loopback, seconds. */
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { http, Line, registration, verdictOf, type Said } from '../../tests/support/clients/raw-clients.ts';
import { unawaited } from '../../src/platform/unawaited.ts';

const [flood = '', port, seconds] = process.argv.slice(2);
const address = `127.0.0.1:${port}`;
const token = process.env['EVENKEEL_TOKEN'];
const login = token === undefined ? {} : { token };
const verdicts: Record<string, number> = {};
const count = (verdict: string): void => void (verdicts[verdict] = (verdicts[verdict] ?? 0) + 1);

/** Keeps `inFlight` requests under way. */
function repeat(inFlight: number, send: () => Promise<Said>): void {
  const again = (): void =>
    unawaited(
      send()
        .then(verdictOf, () => 'dropped')
        .then((verdict) => {
          count(verdict);
          if (verdict !== 'closed') again();
        }),
    );
  for (let n = 0; n < inFlight; n++) again();
}

function onLines(
  lines: number,
  path: '/rpc' | '/broker',
  inFlight: number,
  send: (line: Line) => Promise<Said>,
): void {
  for (let n = 0; n < lines; n++) {
    const line = new Line(address, path, login);
    repeat(inFlight, () => send(line));
  }
}

const FLOODS: Readonly<Record<string, () => void | Promise<void>>> = {
  sessions: () => onLines(4, '/rpc', 1_000, (line) => line.call('session.open')),
  proposals: () =>
    onLines(4, '/rpc', 1_000, (line) =>
      line.call('resource.alter', { name: 'noisy', labels: { n: String(Math.random()) } }),
    ),
  watches: () => onLines(200, '/rpc', 16, (line) => line.call('watch')),
  'watches from the start': () =>
    onLines(4, '/rpc', 4, async (line) => {
      const { result } = await line.call('watch', { fromRevision: 0 });
      return line.call('unwatch', { watchId: (result as { watchId: number } | undefined)?.watchId });
    }),
  registrations: () => onLines(100, '/broker', 1, (line) => line.request('register', registration('evil'))),
  async reports() {
    const line = new Line(address, '/broker', login);
    const { incarnation } = await line.request('register', registration('loud'));
    const shards = Array.from({ length: 10_000 }, () => ({
      shard: 'stream:noisy/0',
      generation: 1,
      leaderOffset: 0,
      followers: {},
    }));
    repeat(8, () => line.request('report', { incarnation, shards }));
  },
  'wrong tokens': () =>
    repeat(500, () => http(address, 'GET /v1/brokers', { token: `evk_${'0'.repeat(16)}_${'0'.repeat(64)}` })),
  async 'half-open sockets'() {
    for (let n = 0; n < 10_000; n++) {
      const socket = connect({ host: '127.0.0.1', port: Number(port), localAddress: '127.0.0.2' }, () =>
        count('opened'),
      );
      socket
        .on('error', () => {})
        .on('close', () => count('dropped'))
        .resume()
        .write('GET /rpc HTTP/1.1\r\n');
      if (n % 100 === 0) await sleep(20);
    }
  },
};

process.send?.('ready');
setTimeout(() => process.send?.(verdicts, () => process.exit()), Number(seconds) * 1_000);
await FLOODS[flood]?.();
