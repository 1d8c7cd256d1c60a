import { afterEach, describe, expect, it } from 'vitest';
import type { ClusterFile, Plan, Simulation } from '../../../../../placement/index.ts';
import { planText } from '../../../../../src/cli/commands/placement/plan-text.ts';
import { AdminNode } from '../../../../support/fakes/admin-node.ts';
import { runCli } from '../../../../support/worlds/cli.ts';

const lopsided = {
  version: 1,
  brokers: [{ id: 'b1' }, { id: 'b2' }, { id: 'b3' }],
  resources: [{ name: 's', shards: 6, replicationFactor: 3 }],
  assignments: [0, 1, 2, 3, 4, 5].map((n) => ({
    shard: `stream:s/${n}`,
    leader: 'b1',
    replicas: ['b1', 'b2', 'b3'],
  })),
};

const files = (over: Record<string, unknown> = {}) =>
  Object.fromEntries(
    Object.entries({ 'c.json': lopsided, ...over }).map(([name, json]) => [
      name,
      typeof json === 'string' ? json : JSON.stringify(json),
    ]),
  );

const cli = (args: string[], over: Record<string, unknown> = {}) => runCli(args, { files: files(over) });

describe('plan', () => {
  it('prints what the next pass would write, and why', async () => {
    const { code, out } = await cli(['plan', '-f', 'c.json', '-o', 'json']);
    expect(code).toBe(0);
    const plan = JSON.parse(out) as Plan;
    expect(plan.minimumLeaderMoves).toBe(4);
    expect(plan.steps[0]).toMatchObject({ step: 'stage', from: 'b1', reason: 'balance' });
    expect(plan.steps[0]?.why.rule).not.toBe('');
  });

  it('prints the rule and the detail of each step for people', async () => {
    const { code, out } = await cli(['plan', '-f', 'c.json']);
    expect(code).toBe(0);
    expect(out).toMatch(/^NEXT PASS +SHARD +ROLE +FROM +TO +REASON +RULE/m);
    expect(out).toMatch(/minimum leader moves: 4/);
  });

  it('prints the price of the copies, what the budget leaves, and the bytes on each broker', async () => {
    const cluster = {
      version: 1,
      brokers: [{ id: 'b1' }, { id: 'b2' }, { id: 'b3', drain: true }],
      resources: [{ name: 's', shards: 6, replicationFactor: 1 }],
      assignments: ['b1', 'b1', 'b1', 'b1', 'b1', 'b3'].map((leader, n) => ({
        shard: `stream:s/${n}`,
        leader,
        replicas: [leader],
        sizeBytes: 1_024,
      })),
      policy: { copyBudget: 2 },
    };
    const { out } = await cli(['plan', '-f', 'c.json'], { 'c.json': cluster });
    expect(out).toContain('price: 1 copy (1 KiB) for drain, 1 copy (1 KiB) for balance');
    expect(out).toContain('copy spread in total 4 -> 2, fullest broker 5 KiB -> 4 KiB');
    expect(out).toContain('over the budget: 1 copy (1 KiB)');
    expect(out).toMatch(/^BROKER +SIZE NOW +SIZE AFTER\nb1 +5 KiB +4 KiB\nb2 +0 B +2 KiB\nb3 +1 KiB +0 B$/m);
    const simulated = await cli(['simulate', '-f', 'c.json'], { 'c.json': cluster });
    expect(simulated.out).toMatch(/^size +4 KiB +2 KiB +0 B$/m);
  });

  it.each([
    'Topic: t\tTopicId: x\tPartitionCount: 1\n\tTopic: t\tPartition: 0\tLeader: 1\tReplicas: 1\tIsr: 1\n',
    'Metadata for all topics (from broker 1: k1:9092/1):\n 1 brokers:\n',
    '{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[1]}]}',
  ])('points to kafka plan for %j', async (paste) => {
    const { code, note } = await cli(['plan', '-f', 'paste.txt'], { 'paste.txt': paste });
    expect([code, note]).toEqual([3, expect.stringContaining('evenkeel kafka plan --topics')]);
  });

  it('states the load before and after, and the bytes to copy', async () => {
    const assignments = lopsided.assignments.map((row) => ({ ...row, load: 0.5, sizeBytes: 2_048 }));
    const brokers = [...lopsided.brokers, { id: 'b4' }];
    const file = { ...lopsided, brokers, assignments, policy: { loadTolerance: 50 } };
    const { out } = await cli(['plan', '-f', 'c.json'], { 'c.json': file });
    expect(out).toContain('4 copies (at least 4), 8 KiB; highest load 4.00 -> 1.33 times the bound');
  });

  it.each(['plan', 'simulate'])('%s says "at least" if some copies have no known size', async (command) => {
    const assignments = lopsided.assignments.map((row, i) => (i === 0 ? { ...row, sizeBytes: 2_048 } : row));
    const brokers = [...lopsided.brokers.map((row, b) => ({ ...row, drain: b === 0 })), { id: 'b4' }];
    const { out } = await cli([command, '-f', 'c.json'], { 'c.json': { ...lopsided, brokers, assignments } });
    expect(out).toMatch(/^layout 1: .* copies \(at least \d+\), at least 2 KiB$/m);
  });

  it('says that a layout is finished, and only then', async () => {
    const simulated = await cli(['simulate', '-f', 'c.json', '-o', 'json']);
    const { cluster, layouts } = JSON.parse(simulated.out).phases[0];
    const { out } = await cli(['plan', '-f', 'c.json'], { 'c.json': { ...cluster, layout: layouts[0] } });
    expect(out).toMatch(
      /^layout 1: 4 leader moves [^]*^this layout is finished: none of its moves is left$/m,
    );
    expect(out).toMatch(/nothing\nminimum leader moves: 0$/m);
    expect((await cli(['plan', '-f', 'c.json'])).out).not.toContain('finished');
  });

  it('says that the minimum leaves out the finished moves of the layout', async () => {
    const first = JSON.parse((await cli(['plan', '-f', 'c.json', '-o', 'json'])).out) as Plan;
    const layout = { ...first.layout, leaderMoves: 5 };
    const totals = { byReason: {}, byResource: {}, byBroker: {} };
    const text = planText(
      { ...first, layout, pending: null, totals, paused: false, later: [] } as never,
      false,
    );
    expect(text).toMatch(/^layout 1: 5 leader moves [^]*have finished\nminimum leader moves: 4$/m);
  });

  it('reads standard input', async () => {
    const { code, out } = await cli(['plan', '-f', '-', '-o', 'json'], { '-': lopsided });
    expect(code).toBe(0);
    expect((JSON.parse(out) as Plan).minimumLeaderMoves).toBe(4);
  });
});

describe('simulate', () => {
  it('balances the cluster in the fewest moves and prints the result', async () => {
    const { code, out, note } = await cli(['simulate', '-f', 'c.json', '-o', 'json']);
    expect({ code, note }).toEqual({ code: 0, note: '' });
    const result = JSON.parse(out) as Simulation;
    expect(Object.keys(result)).toEqual([
      'command',
      'revision',
      'term',
      'leaderId',
      'settled',
      'passes',
      'phases',
    ]);
    const [phase] = result.phases;
    expect(Object.keys(phase ?? {})).toEqual([
      'event',
      'settled',
      'passes',
      'virtualMs',
      'steps',
      'layouts',
      'moves',
      'minimumLeaderMoves',
      'waiting',
      'unplaceable',
      'unspread',
      'conflicts',
      'levels',
      'cluster',
    ]);
    expect(phase?.moves).toHaveLength(4);
    expect(phase?.levels.leaders).toEqual({ 'stream:s': { b1: 2, b2: 2, b3: 2 } });
    // The final state is a valid cluster file.
    const again = await cli(['simulate', '-f', 'd.json', '-o', 'json'], { 'd.json': phase?.cluster });
    expect((JSON.parse(again.out) as Simulation).phases[0]?.steps).toEqual([]);
  });

  it('applies events one after the other', async () => {
    const events = [
      { drain: 'b3' },
      { setResource: { name: 's', replicationFactor: 2 } },
      { setBroker: { id: 'b1', maxShards: 6 } },
    ];
    const { out } = await cli(['simulate', '-f', 'c.json', '--events', 'e.json', '-o', 'json'], {
      'e.json': events,
    });
    const { phases } = JSON.parse(out) as Simulation;
    expect(phases.map(({ event }) => event)).toEqual([null, ...events].slice(0, phases.length));
    const cluster = phases[2]?.cluster as ClusterFile;
    for (const { replicas } of cluster.assignments) expect([...replicas].sort()).toEqual(['b1', 'b2']);
  });

  it("makes an operator's moves even while placement is paused", async () => {
    const { out } = await cli(['simulate', '-f', 'p.json', '--events', 'e.json', '-o', 'json'], {
      'p.json': { ...lopsided, policy: { paused: true } },
      'e.json': [{ move: { shard: 's/0', to: 'b2' } }],
    });
    const { phases } = JSON.parse(out) as Simulation;
    expect(phases[0]?.steps).toEqual([]);
    expect(phases[1]?.steps[0]).toMatchObject({ pass: 0, reason: 'operator', to: 'b2' });
    expect(phases[1]?.moves).toMatchObject([{ shard: 'stream:s/0', from: 'b1', to: 'b2', copied: false }]);
    expect(phases[1]?.cluster.assignments[0]?.leader).toBe('b2');
  });

  it('exits with 1 if moves remain after the last pass, and still prints the result', async () => {
    const { code, out, note } = await cli(['simulate', '-f', 'c.json', '--max-passes', '2', '-o', 'json']);
    expect({ code, note }).toEqual({ code: 1, note: 'moves remain after 2 passes; raise --max-passes\n' });
    expect(JSON.parse(out)).toMatchObject({ settled: false, passes: 2 });
  });

  it('prints the levels of each phase for people', async () => {
    const { out } = await cli(['simulate', '-f', 'c.json', '--events', 'e.json'], {
      'e.json': [{ down: 'b1' }],
    });
    expect(out).toMatch(/^start\nlayout 1: 4 leader moves \(minimum 4\), 0 copies\nPASS +STEP/);
    expect(out).toMatch(/leader moves: 4 \(fewest possible: 4\), copy moves: 0/);
    expect(out).toMatch(/event \{"down":"b1"\}/);
    expect(out).toMatch(/converged after \d+ passes(, at .*)?\n$/);
  });
});

describe('an offline command refuses', () => {
  it.each<[string, string[], Record<string, unknown>, number, RegExp]>([
    ['a missing file', ['simulate', '-f', 'x.json'], {}, 3, /no such file: x\.json/],
    ['a file that is not JSON', ['plan', '-f', 'x.json'], { 'x.json': '{' }, 3, /x\.json is not JSON/],
    [
      'an unknown key',
      ['plan', '-f', 'x.json'],
      { 'x.json': { ...lopsided, nodes: [] } },
      3,
      /x\.json: "nodes" is not a known key/,
    ],
    [
      'an unknown event',
      ['simulate', '-f', 'c.json', '--events', 'e.json'],
      { 'e.json': [{ explode: 'b1' }] },
      3,
      /e\.json\[0\]: "explode"/,
    ],
    [
      'an event that is not possible',
      ['simulate', '-f', 'c.json', '--events', 'e.json'],
      { 'e.json': [{ remove: 'b1' }] },
      3,
      /e\.json: event 1 \(remove\): broker b1 still has/,
    ],
    [
      'an event that creates too many shards',
      ['simulate', '-f', 'c.json', '--events', 'e.json'],
      { 'e.json': Array.from({ length: 10 }, (_, i) => ({ create: { name: `r${i}`, shards: 100_000 } })) },
      3,
      /e\.json\[9\]\.create: 1000006 shards, at most 1000000 are allowed \(limit_exceeded\)/,
    ],
    [
      'a cluster and events that are both on standard input',
      ['simulate', '-f', '-', '--events', '-'],
      { '-': lopsided },
      2,
      /cannot both be standard input/,
    ],
    [
      'an invalid cluster on standard input',
      ['plan', '-f', '-'],
      { '-': { ...lopsided, version: 0 } },
      3,
      /standard input: version/,
    ],
    ['a command line without a file', ['plan'], {}, 2, /required option '-f/],
    ['a simulation without a file or a cluster', ['simulate'], {}, 2, /give a cluster file with -f/],
    ['a simulation with both', ['simulate', '-f', 'c.json', '--live'], {}, 2, /cannot be used with/],
    [
      'an unknown format',
      ['simulate', '-f', 'c.json', '-o', 'xml'],
      {},
      2,
      /Allowed choices are table, json/,
    ],
    [
      'an invalid number of passes',
      ['simulate', '-f', 'c.json', '--max-passes', 'few'],
      {},
      2,
      /whole number/,
    ],
  ])('%s', async (_what, args, over, code, message) => {
    const ran = await cli(args, over);
    expect(ran.note).toMatch(message);
    expect({ code: ran.code, out: ran.out }).toEqual({ code, out: '' });
  });
});

describe('a plan and a simulation of a cluster', () => {
  const start = { ...lopsided, assignments: lopsided.assignments.slice(0, 1) };

  it.each<[string, Record<string, unknown>, string, RegExp]>([
    [
      'without any broker',
      { ...start, brokers: [], assignments: [] },
      'unplaceable',
      /stream:s\/0 and 5 more: no_live_broker: no broker has registered/,
    ],
    [
      'with all brokers down',
      { ...start, brokers: ['b1', 'b2', 'b3'].map((id) => ({ id, lifecycle: 'down' })) },
      'unplaceable',
      /stream:s\/0: only_copy_unavailable: b1 \(down\), b2 \(down\), b3 \(down\) have all records/,
    ],
    [
      'with a replication factor above the number of live brokers',
      { ...start, resources: [{ name: 's', shards: 6, replicationFactor: 4 }] },
      'waiting',
      /stream:s\/0 and \d+ more: no_destination: it has 3 of 4 copies, but no live broker is outside its set/,
    ],
    [
      'with all brokers at their caps',
      { ...start, brokers: ['b1', 'b2', 'b3'].map((id) => ({ id, maxShards: 1 })) },
      'unplaceable',
      /stream:s\/1 and 4 more: no_room: each of its copies needs a broker with free capacity .*: b1 has 1 of maxShards 1, b2 has 1 /,
    ],
  ])('%s name the reason, exit with 0 and remove no copy', async (_what, file, list, message) => {
    const planned = await cli(['plan', '-f', 'x.json'], { 'x.json': file });
    expect({ code: planned.code, note: planned.note }).toEqual({ code: 0, note: '' });
    expect(planned.out).toMatch(message);
    expect(planned.out).toContain(`${list}: `);
    const { code, out } = await cli(['simulate', '-f', 'x.json', '-o', 'json'], { 'x.json': file });
    const { settled, phases } = JSON.parse(out) as Simulation;
    expect({ code, settled }).toEqual({ code: 0, settled: true });
    const held = phases[0]?.cluster.assignments.find(({ shard }) => shard === 'stream:s/0')?.replicas ?? [];
    const before = (file['assignments'] as typeof lopsided.assignments).flatMap(({ replicas }) => replicas);
    expect(held).toEqual(expect.arrayContaining(before));
  });
});

describe('simulate --live', () => {
  let admin: AdminNode | undefined;
  afterEach(() => admin?.stop());

  it('starts from a running cluster and does not change it', async () => {
    admin = await AdminNode.start();
    const at = ['--endpoints', admin.address];
    await runCli(['import', '-f', 'c.json', ...at], { files: files() });
    const before = (await runCli(['export', ...at], { files: {} })).out;
    const { code, out } = await runCli(['simulate', '--live', '-o', 'json', ...at], { files: {} });
    expect(code).toBe(0);
    expect((JSON.parse(out) as Simulation).phases[0]?.moves).toHaveLength(4);
    expect((await runCli(['export', ...at], { files: {} })).out).toBe(before);
  });
});
