import { createServer, type Server } from 'node:net';
import { afterEach, describe, expect, it } from 'vitest';
import type { Assignment } from '../../../placement/index.ts';
import { MoveCounter } from '../../../src/cli/dev/screen/moves.ts';
import { choosePorts } from '../../../src/cli/dev/ports.ts';
import { runCli } from '../../support/worlds/cli.ts';
import { assignment } from '../../support/rows.ts';

const shard = 'stream:s/0';
const changes = (revision: number, ...assignments: Assignment[]) => ({
  method: 'watch.changes',
  params: { revision, changes: assignments.map((assignment) => ({ kind: 'assignment', assignment })) },
});
const move = (step: 'staged' | 'fenced'): NonNullable<Assignment['move']> => ({
  role: 'leader',
  from: 'b1',
  to: 'b2',
  step,
  reason: 'balance',
  copied: false,
  drops: null,
  startedAtMs: 0,
  progressAtMs: 0,
});

describe('MoveCounter', () => {
  it('counts each moved leadership once', () => {
    const counter = new MoveCounter([assignment(shard, ['b1', 'b2'])], 5);
    counter.take(changes(6, assignment(shard, ['b1', 'b2'], { move: move('staged') })));
    counter.take(changes(7, assignment(shard, ['b1', 'b2'], { move: move('fenced') })));
    expect(counter.finished).toEqual([]);
    counter.take(changes(8, assignment(shard, ['b1', 'b2'], { leader: 'b2' })));
    counter.take(changes(9, assignment(shard, ['b1', 'b2'], { leader: 'b2', state: 'active' })));
    expect(counter.finished).toEqual([{ shard, from: 'b1', to: 'b2', reason: 'balance', led: [1, 0] }]);
    expect(counter.leaders()).toEqual({ 'stream:s': { b2: 1 } });
    expect(counter.revision).toBe(9);
  });

  it('does not count promotions or first placements', () => {
    const counter = new MoveCounter([assignment(shard, ['b1', 'b2'])], 5);
    counter.take(changes(6, assignment('stream:s/1', ['b1', 'b2'])));
    counter.take(changes(7, assignment(shard, ['b1', 'b2'], { leader: 'b2' })));
    expect(counter.finished).toEqual([]);
  });
});

describe('choosePorts', () => {
  const servers: Server[] = [];
  afterEach(() => {
    for (const server of servers.splice(0)) server.close();
  });
  const listen = (): Promise<number> =>
    new Promise((resolve) => {
      const server = createServer();
      servers.push(server);
      server.listen(0, '127.0.0.1', () => {
        const address = server.address();
        resolve(typeof address === 'object' && address !== null ? address.port : 0);
      });
    });

  it('chooses distinct free ports for 0, which no outgoing connection can take', async () => {
    const ports = await choosePorts(3, 0, 7401);
    const all = ports.flatMap(({ client, peer }) => [client, peer]);
    expect(new Set(all).size).toBe(6);
    expect(all.every((port) => port > 0 && port < 32_768)).toBe(true);
  });

  it('refuses a given port that is in use, and replaces a usual one', async () => {
    const taken = await listen();
    await expect(choosePorts(1, taken, 7401)).rejects.toMatchObject({ code: 'address_in_use' });
    const [free] = await choosePorts(1, undefined, taken);
    expect(free?.client).not.toBe(taken);
  });
});

describe('dev', () => {
  it.each([
    [['--nodes', '0'], 3, '--nodes'],
    [['--nodes', '8'], 3, '--nodes'],
    [['--brokers', '33'], 3, '--brokers'],
    [['--brokers', '2'], 3, 'the cluster file has 3'],
    [['--cluster', 'nowhere.json'], 3, 'no such file'],
    [['--timeout', 'soon'], 2, 'duration'],
    [['--port', 'x'], 2, 'whole number'],
    [['--data-dir', '/dev/null/x', '--port', '0'], 3, 'cannot write to --data-dir /dev/null/x: ENOTDIR'],
    [['--port', '65434'], 3, 'at most 65433'],
    [['--port', '99999'], 3, '--port'],
    [['--copy-rate', '0'], 2, '1 or more'],
  ])('%j is refused before anything is started', async (args, code, word) => {
    const three = JSON.stringify({
      version: 1,
      brokers: [{ id: 'b1' }, { id: 'b2' }, { id: 'b3' }],
      resources: [],
      assignments: [],
    });
    const given = args.includes('--cluster') ? [] : ['--cluster', 'three.json'];
    const got = await runCli(['dev', ...given, ...args], { files: { 'three.json': three } });
    expect(got.code).toBe(code);
    expect(got.note).toContain(word);
  });
});
