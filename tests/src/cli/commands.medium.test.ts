import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { EvenkeelError } from '../../../src/errors.ts';
import type { Assignment } from '../../../placement/index.ts';
import type { NodeStatus } from '../../../src/node/index.ts';
import { AdminNode } from '../../support/fakes/admin-node.ts';
import { createHeldClock } from '../../support/fakes/held-clock.ts';
import { runCli, type CliOptions, type CliRun } from '../../support/worlds/cli.ts';
import { importOf } from '../apply/harness.ts';
import { assignment, HALF_WAY, importedBroker, replicated } from '../../support/rows.ts';
import { VERSION } from '../../../src/version.ts';

let admin: AdminNode;
beforeEach(async () => {
  admin = await AdminNode.start();
  const rows = {
    brokers: [
      importedBroker('b1', { zone: 'a' }),
      importedBroker('b2', { maxShards: 9, weight: 2 }),
      importedBroker('b3'),
    ],
    resources: [
      replicated('perf-quorum', 3, { labels: { team: 'x' } }),
      replicated('kv', 1, { kind: 'cache', zonePolicy: 'zone' }),
    ],
    assignments: [
      assignment('stream:perf-quorum/0', ['b1', 'b2']),
      assignment('stream:perf-quorum/1', ['b1', 'b3']),
      assignment('stream:perf-quorum/2', ['b3', 'b1'], { inSync: ['b3'], generation: 7, epoch: 5 }),
      assignment('cache:kv/0', ['b2', 'b1'], {
        move: {
          role: 'leader',
          from: 'b2',
          to: 'b3',
          step: 'staged',
          reason: 'balance',
          copied: true,
          drops: 'b2',
          startedAtMs: 0,
          progressAtMs: 0,
        },
        replicas: ['b2', 'b1', 'b3'],
        inSync: ['b2', 'b1'],
      }),
    ],
  };
  for (const command of importOf(rows)) admin.node.harness.ok(command);
  admin.node.serve('cluster.concerns', async () => concerns());
  admin.node.serve('placement.progress', async () => HALF_WAY);
  admin.node.serve('placement.status', async () => ({
    paused: false,
    level: false,
    leaderMovesLeft: 1,
    movesInFlight: 1,
  }));
});
afterEach(() => admin.stop());

/** The leader's facts about a cluster without any problems. */
const concerns = (wrong: object = {}): object => ({
  nowMs: 1_000_000,
  blocked: { reasons: {}, example: null },
  unheard: [],
  downAfterMs: 6_500,
  ...wrong,
});

const run = (line: string, options: CliOptions = {}): Promise<CliRun> =>
  runCli([...line.split(' '), '--endpoints', admin.address], options);

describe('broker remove --down', () => {
  it('removes brokers that are gone and have no copies, and says which it kept', async () => {
    const { harness } = admin.node;
    for (const id of ['b3', 'pod-1', 'pod-2', 'pod-3']) {
      if (id !== 'b3') harness.register(id);
      const incarnation = harness.state.brokers.get(id)?.incarnation ?? NaN;
      if (id !== 'pod-3')
        harness.ok({ type: 'setLifecycle', broker: id, incarnation, lifecycle: 'down', silentSinceMs: 0 });
    }
    expect(await run('broker remove --down --yes')).toEqual({
      code: 0,
      out: '',
      note: 'kept b3: it still has 3 copies\nremoved pod-1, pod-2\n',
    });
    expect([...harness.state.brokers.keys()].sort()).toEqual(['b1', 'b2', 'b3', 'pod-3']);
    expect((await run('broker remove --down --yes')).note).toMatch(/removed no broker/);
  });

  it('takes either a broker or --down', async () => {
    for (const line of ['broker remove', 'broker remove b1 --down', 'broker remove --down --wait'])
      expect(await run(line)).toMatchObject({ code: 2, out: '' });
  });
});

describe('cluster status', () => {
  const end = (id: string, lifecycle: 'down' | 'left') => {
    const { harness } = admin.node;
    const incarnation = harness.state.brokers.get(id)?.incarnation ?? NaN;
    harness.ok({ type: 'setLifecycle', broker: id, incarnation, lifecycle, silentSinceMs: 0 });
  };

  it('does not say "balanced" alone while a broker is dead, or has left its copies behind', async () => {
    const level = { paused: false, level: true, leaderMovesLeft: 0, movesInFlight: 0 };
    admin.node.serve('placement.status', async () => level);
    admin.node.harness.register('retired');
    end('retired', 'left');
    expect((await run('cluster status')).out).toContain('placement balanced  leader moves left 0');
    end('b3', 'down');
    expect((await run('cluster status')).out).toContain('placement balanced, but b3 is down  leader moves');
    end('b2', 'left');
    expect((await run('cluster status')).out).toContain(
      'placement balanced, but b3 is down, and b2 has left',
    );
    expect(JSON.parse((await run('cluster status -o json')).out).missingBrokers).toEqual([
      { id: 'b2', lifecycle: 'left' },
      { id: 'b3', lifecycle: 'down' },
    ]);
  });
});

describe('tables', () => {
  it.each([
    [
      'cluster status',
      `cluster test  revision 2  term 3  leader n1  client ${VERSION}
placement not balanced  leader moves left 1  in flight 1
state 1 % full

ID  PEER ADDRESS    ROLE    VOTER  READY  TERM  COMMIT  APPLIED  VERSION
n1  127.0.0.1:7501  leader  yes    yes       3       2        2  ${VERSION}
`,
    ],
    [
      'broker list',
      `ID  ZONE  LIFECYCLE  DRAIN  LEADERS  COPIES  MAX  WEIGHT  CONTACT
b1  a     live       no           2       4    -       1  -
b2  -     live       no           1       2    9       2  -
b3  -     live       no           1       3    -       1  -
`,
    ],
    [
      'resource list',
      `KIND    NAME         SHARDS  RF  DURABLE  ZONE POLICY  LABELS
cache   kv                1   2  yes      zone         -
stream  perf-quorum       3   2  yes      -            team=x
`,
    ],
    [
      'cache list',
      `KIND   NAME  SHARDS  RF  DURABLE  ZONE POLICY  LABELS
cache  kv         1   2  yes      zone         -
`,
    ],
    [
      'shard list --resource perf-quorum',
      `SHARD                 LEADER  REPLICAS  IN SYNC  STATE   MOVE
stream:perf-quorum/0  b1      b1,b2     b1,b2    active  -
stream:perf-quorum/1  b1      b1,b3     b1,b3    active  -
stream:perf-quorum/2  b3      b3,b1     b3       active  -
`,
    ],
    [
      'shard list --leader b3 -o wide',
      `SHARD                 LEADER  REPLICAS  IN SYNC  STATE   MOVE  GENERATION  EPOCH  FAILED MOVES
stream:perf-quorum/2  b3      b3,b1     b3       active  -              7      5             0
`,
    ],
    [
      'move list -o wide',
      `SHARD       ROLE    FROM  TO  STEP    REASON   COPIES  STARTED  ADVANCED  DROPS  GENERATION  LEFT  RATE  APPENDS  TIME LEFT
cache:kv/0  leader  b2    b3  staged  balance  yes     -        -         b2              1  -     -     -        -
`,
    ],
    [
      'placement levels',
      `cache:kv:b1=0,b2=1,b3=0
perf-quorum:b1=2,b2=0,b3=1

LEADERS      b1  b2  b3
cache:kv      0   1   0
perf-quorum   2   0   1
total         2   1   1
copies        4   2   3

leader spread: 2 at most per resource, 1 in total
copy spread: 2 at most per resource, 2 in total
worst pair: b1 and b3 share 3 of 3 shards (100 %)

LOSS OF ZONE  SHARDS HIT  ONE COPY LEFT  NO APPENDS  NO COPY
a                      3              3           0        0
`,
    ],
    [
      'placement replication',
      `RESOURCE     WANTED  HELD  IN SYNC  LEADERLESS  SHORT  LEADERS
cache:kv          2     3        2           0      0  cache:kv:b1=0,b2=1,b3=0
perf-quorum       6     6        5           0      1  perf-quorum:b1=2,b2=0,b3=1
`,
    ],
    [
      'member list',
      `ID  PEER ADDRESS    VOTER
n1  127.0.0.1:7501  yes
`,
    ],
  ])('%s', async (line, expected) => {
    expect(await run(line)).toEqual({ code: 0, out: expected, note: '' });
  });

  it('cluster status marks a member that cannot be reached', async () => {
    admin.node.members = [
      ...admin.node.members,
      { id: 'n2', address: '127.0.0.1:7502', directory: 'd2', voter: true },
    ];
    const { out } = await run('cluster status');
    expect(out).toContain('n2  127.0.0.1:7502  unreachable  yes    no ');
    const { out: json } = await run('cluster status -o json');
    expect(JSON.parse(json)).toMatchObject({
      clusterId: 'test',
      members: [
        { id: 'n1', role: 'leader', hashAt: { index: 0 }, ready: true },
        { id: 'n2', role: 'unreachable', term: null, ready: false },
      ],
      placement: { paused: false, level: false, leaderMovesLeft: 1, movesInFlight: 1 },
    });
  });

  it('cluster health exits with 10 if an operator has to act', async () => {
    const { code, out } = await run('cluster health');
    expect(code).toBe(10);
    expect(out.split('\n')).toEqual([
      '[+] leader: n1 leads term 3',
      '[+] members: every member is ready',
      '[+] directories: every member has its data directory',
      '[+] disks: disks have free space and sync in time',
      '[+] hashes: members have the same state at the same index',
      '[+] stateSize: the state fills 1 % of its 419430400 bytes',
      '[+] leaders: every shard has a serving leader',
      '[-] copies: 1 shard with too few in-sync copies; b1 is behind, b3 is behind; if a copy stays behind, replace it: evenkeel move start SHARD --role follower --from b1 --to BROKER (docs/guides/health.md#copies)',
      '[+] brokers: no broker with copies is missing',
      '[+] moves: no move keeps failing',
      '[+] paused: placement is not paused',
      '[+] placement: no shard waits for free capacity or for a broker',
      '[!] names: Note: b2, b3 have no zone, although other brokers have one',
      '[+] zones: every shard keeps its zone policy',
      'unhealthy',
      '',
    ]);
  });

  it('cluster health names the members whose disks are nearly full or slow', async () => {
    admin.node.members = ['n1', 'n2', 'n3'].map((id) => ({
      id,
      address: `${id}:7501`,
      directory: id,
      voter: true,
    }));
    const disk = { freeBytes: 2 ** 33, reserveBytes: 2 ** 29, nearlyFull: false, syncMs: 1, slow: false };
    admin.node.serve('node.disk', async () => disk);
    admin.node.onAskMember = async (member, method) => {
      if (member === 'n3' || method !== 'node.disk') throw new EvenkeelError('unreachable', 'no answer');
      return { ...disk, freeBytes: 100 * 2 ** 20, nearlyFull: true, syncMs: 2_500, slow: true };
    };
    expect((await run('cluster health')).out).toContain(
      '[-] disks: a sync of n2 took 2.5 s; check its disk; ' +
        'n2 has 100 MiB free, less than its reserve of 512 MiB; free some space or enlarge its disk (docs/guides/health.md#disks)\n',
    );
  });

  it('cluster health reports blocked placement', async () => {
    const reasons = { no_destination: 1, no_room: 2 };
    const blocked = { reasons, example: 'stream:a/0: 2 copies' };
    admin.node.serve('cluster.concerns', async () => concerns({ blocked }));
    const { out } = await run('cluster health');
    expect(out).toContain(
      '[-] placement: shards wait for free capacity or for a broker: 1 with nowhere to go, 2 without room; stream:a/0: 2 copies (docs/guides/health.md#placement)\n',
    );
  });

  it('cluster health names missing brokers, since when, and when their copies are replaced', async () => {
    const { harness } = admin.node;
    const { timeMs } = harness.state;
    const down = { lifecycle: 'down', silentSinceMs: timeMs } as const;
    harness.ok({ type: 'setLifecycle', broker: 'b3', incarnation: 0, ...down });
    const nowMs = timeMs + 40_000;
    const unheard = [{ broker: 'b2', forMs: 5_000 }];
    admin.node.serve('cluster.concerns', async () => concerns({ nowMs, unheard }));
    const absent = unheard.map((each) => ({ ...each, presence: 'silent' }));
    admin.node.serve('shard.observations', async () => ({ nowMs, absent, reports: [], waits: [] }));
    const { code, out } = await run('cluster health');
    expect(code).toBe(10);
    expect(out).toContain(
      '[-] brokers: b3 has been down for 40 s; its 3 copies are replaced in 4 m 20 s unless it comes back; ' +
        'b2 has not been heard for 5 s and counts as down in 1.5 s (docs/guides/health.md#brokers)\n',
    );
    expect(out).toContain(
      '[-] leaders: 2 shards without a serving leader; stream:perf-quorum/2 (on b3, for 40 s): its owner is down: start b3, or another broker with a copy in sync; cache:kv/0 (on b2, for 5 s): its owner is not heard',
    );
    harness.ok({ type: 'setPolicy', expectedRevision: null, patch: { paused: true } });
    expect((await run('cluster health')).out).toMatch(
      /^\[-\] paused: placement is paused; run evenkeel placement resume to replace the copies of b3; balance 1 resource \(docs\/guides\/health\.md#paused\)$/m,
    );
  });

  it('cluster health fails if the leader of a shard neither confirms nor drains in time', async () => {
    const { harness } = admin.node;
    harness.register('b1');
    const quiet = (await run('cluster health')).out;
    expect(quiet).toContain('[+] leaders: 2 shards without a serving leader; 2 of them moving to a leader\n');
    const waits = [['stream:perf-quorum/0', 42_000]];
    admin.node.serve('shard.observations', async () => ({ nowMs: 0, absent: [], reports: [], waits }));
    const { code, out } = await run('cluster health');
    expect(code).toBe(10);
    expect(out).toContain(
      'stream:perf-quorum/0 (on b1, for 42 s): its owner does not confirm it: check the log of b1 (docs/guides/health.md#leaders)\n',
    );
  });

  it('cluster health names a broker that shards avoid while their failed moves count', async () => {
    const { harness } = admin.node;
    const shard = 'stream:perf-quorum/0';
    const row = harness.state.assignments.get(shard);
    const atMs = harness.state.timeMs;
    if (row === undefined) throw new Error(`${shard} was imported`);
    const { leader, replicas, inSync, state } = row;
    const failures = [{ to: 'b3', times: 2, atMs }];
    const next = { leader, replicas, inSync, state, move: null, failedMoves: 0, failures };
    harness.place({ step: 'abandon', shard, next });
    admin.node.serve('cluster.concerns', async () => concerns({ nowMs: atMs + 3_599_999 }));
    const { out } = await run('cluster health');
    expect(out).toContain('[-] moves: 1 shard avoids b3, where moves failed: check its log, then restart it');
    const failAtB2 = (times) =>
      harness.place({
        step: 'abandon',
        shard,
        next: { ...next, failures: [...failures, { to: 'b2', times, atMs }] },
      });
    // A broker that has the shard in sync may merely have confirmed late, so one failure there blames nobody.
    expect(inSync).toContain('b2');
    failAtB2(1);
    expect((await run('cluster health')).out).not.toContain('failed at several brokers');
    failAtB2(2);
    expect((await run('cluster health')).out).toContain(
      `[-] moves: moves from ${leader} failed at several brokers: check its log and its disk (docs/guides/health.md#moves)\n`,
    );
    admin.node.serve('cluster.concerns', async () => concerns({ nowMs: atMs + 3_600_000 }));
    expect((await run('cluster health')).out).toContain('[+] moves: no move keeps failing');
  });

  it('cluster health reports members with different states at the same index', async () => {
    admin.node.members = [
      ...admin.node.members,
      { id: 'n2', address: '127.0.0.1:7502', directory: 'd2', voter: true },
    ];
    const own: NodeStatus = await admin.node.askMember('n1', 'node.status', {});
    admin.node.onAskMember = async (_member, method) => {
      if (method !== 'node.status') throw new EvenkeelError('unknown_method', method);
      return { ...own, stateHash: 'deadbeef' };
    };
    const { code, out } = await run('cluster health');
    expect(code).toBe(10);
    expect(out).toContain('[-] hashes: n2 has another state than a member at the same index 2;');
  });
});

describe('formats', () => {
  it('-o json prints the result of the method', async () => {
    const { out } = await run('shard list --broker b2 -o json');
    const { revision, items, ...rest } = JSON.parse(out) as { revision: number; items: { shard: string }[] };
    expect(revision).toBe(2);
    expect(rest).toEqual({ command: 'shard list', term: 3, leaderId: 'n1', conditions: {} });
    expect(items.map(({ shard }) => shard)).toEqual(['cache:kv/0', 'stream:perf-quorum/0']);
    expect(items[1]).toEqual(assignment('stream:perf-quorum/0', ['b1', 'b2']));
  });

  it('-o yaml prints the same data', async () => {
    const yaml = await run('broker list -o yaml');
    const json = await run('broker list -o json');
    expect(parse(yaml.out)).toEqual(JSON.parse(json.out));
  });

  it('an unknown format is a usage error', async () => {
    const { code, out, note } = await run('broker list -o xml');
    expect({ code, out }).toEqual({ code: 2, out: '' });
    expect(note).toContain("'xml' is invalid");
  });
});

describe('writes', () => {
  it('a write reports on stderr, and with -o json prints its result on stdout', async () => {
    const plain = await run(
      'resource create orders --shards 4 --replication-factor 2 --label a=1 --label b=',
    );
    expect(plain).toEqual({ code: 0, out: '', note: 'created orders: 4 shards\n' });
    expect(admin.node.state.resources.get('stream:orders')).toMatchObject({
      shards: 4,
      replicationFactor: 2,
      durable: true,
      zonePolicy: null,
      labels: { a: '1', b: '' },
    });
    const json = await run('stream alter orders --label a- --label c=x=y --zone-policy zone -o json');
    expect(JSON.parse(json.out)).toMatchObject({ term: 3, leaderId: 'n1' });
    expect(admin.node.state.resources.get('stream:orders')).toMatchObject({
      zonePolicy: 'zone',
      labels: { b: '', c: 'x=y' },
    });
    expect((await run('stream alter orders --zone-policy default')).code).toBe(0);
    expect(admin.node.state.resources.get('stream:orders')?.zonePolicy).toBeNull();
    expect((await run('resource delete stream:orders --yes')).note).toBe('deleted stream:orders\n');
  });

  it('the commands cache and stream set the kind', async () => {
    await run('cache create sessions --shards 2 --ephemeral');
    expect(admin.node.state.resources.get('cache:sessions')).toMatchObject({ durable: false, shards: 2 });
    expect((await run('cache delete stream:sessions')).code).toBe(3);
    expect((await run('resource delete cache:sessions --yes')).code).toBe(0);
  });

  it('writes carry a request of one session, so that each has one effect', async () => {
    await run('placement pause');
    const requests = admin.node.proposed.map(({ command, options }) => [command.type, options.request]);
    expect(requests[0]).toEqual(['openSession', undefined]);
    const [, second] = requests;
    expect(second?.[0]).toBe('setPolicy');
    expect(second?.[1]).toMatchObject({ n: 1 });
  });

  it('placement policy changes and shows the policy', async () => {
    expect((await run('placement policy restoreAfterMs=5 paused=true maxMovesPerBroker=2')).code).toBe(0);
    expect(admin.node.state.policy).toMatchObject({ restoreAfterMs: 5, paused: true, maxMovesPerBroker: 2 });
    expect((await run('placement policy maxMovesPerBroker=null zonePolicy=majority')).code).toBe(0);
    expect((await run('placement policy')).out).toMatch(/^zonePolicy +majority$/m);
    expect((await run('placement policy pasued=true')).code).toBe(3);
    expect((await run('placement policy paused=maybe')).code).toBe(3);
    expect((await run('placement policy paused=true --expected-revision 1')).code).toBe(4);
  });

  it('broker drain, undrain and remove change the broker', async () => {
    expect((await run('broker drain b1')).note).toBe('draining b1\n');
    expect(admin.node.state.brokers.get('b1')).toMatchObject({ drain: true, lifecycle: 'draining' });
    expect((await run('broker undrain b1')).code).toBe(0);
    const refused = await run('broker remove b1 --yes');
    expect(refused.code).toBe(4);
    expect(refused.note).toContain('stream:perf-quorum/0');
  });

  /** Deletes every resource, once, when the condition holds. */
  function deleteAllWhen(holds: () => boolean): void {
    const { state, harness } = admin.node;
    const timer = setInterval(() => {
      if (!holds()) return;
      clearInterval(timer);
      for (const { kind, name } of [...state.resources.values()]) {
        harness.ok({ type: 'deleteResource', kind, name, expectedRevision: null });
      }
    }, 20);
  }

  it('broker remove --wait removes a broker once it has no copies', async () => {
    const { code, note } = await run('broker remove b2 --wait --yes', {
      onStart: (_interrupt, seen) => deleteAllWhen(() => seen().note.includes('2 copies left')),
    });
    expect(code).toBe(0);
    expect(note.split('\n')).toEqual([
      'waiting until b2 has no copies',
      'b2: 1 leader, 2 copies left; leaderships 1 of 2, copies 2 of 4',
      'b2: 0 leaders, 0 copies left',
      'removed b2',
      '',
    ]);
    const late = await run('broker remove b2 --wait --yes');
    expect(late.code).toBe(3);
  });

  it('broker drain --wait prints progress and what blocks the drain', async () => {
    admin.node.harness.ok({ type: 'setPolicy', expectedRevision: null, patch: { paused: true } });
    admin.node.serve('placement.plan', async () => ({
      levels: { leaders: {}, leadersTotal: {} },
      moves: [],
      steps: [],
      unplaceable: [],
      waiting: [
        { shard: 'cache:kv/0', reason: 'no_room', detail: '1 copy of room is missing' },
        { shard: 'stream:else/0', reason: 'other', detail: 'not of this broker' },
      ],
    }));
    const { code, note } = await run('broker drain b2 --wait', {
      onStart: (_interrupt, seen) => deleteAllWhen(() => seen().note.includes('1 waiting')),
    });
    expect(code).toBe(0);
    expect(note.split('\n')).toEqual([
      'draining b2',
      'waiting until b2 has no copies',
      'b2: 1 leader, 2 copies left; leaderships 1 of 2, copies 2 of 4',
      '  placement is paused: no drain, rebalance or re-replication starts until you run `evenkeel placement resume`',
      '  1 waiting, no_room: 1 copy of room is missing',
      '  other brokers lack capacity for 1 copy: add brokers or raise maxShards',
      'b2: 0 leaders, 0 copies left',
      '',
    ]);
  });

  it('broker drain --wait ends at its time limit or when interrupted, and the drain continues', async () => {
    const late = await run('broker drain b2 --wait --wait-timeout 1ms');
    expect(late.code).toBe(124);
    expect(late.note).toContain('the drain continues');
    const interrupted = await run('broker drain b2 --wait', {
      onStart: (interrupt, seen) => {
        const timer = setInterval(() => {
          if (!seen().note.includes('copies left')) return;
          clearInterval(timer);
          interrupt();
        }, 5);
      },
    });
    expect(interrupted.code).toBe(4);
    expect(admin.node.state.brokers.get('b2')?.drain).toBe(true);
  });

  it('move start prints what it does, and a dry run writes nothing', async () => {
    const asked: unknown[] = [];
    admin.node.serve('move.start', async (params) => {
      asked.push(params);
      const facts = { copies: true, drops: 'b1', zonesBefore: 2, zonesAfter: 1 };
      const written = !(params as { dryRun: boolean }).dryRun;
      return { ...(params as object), from: 'b1', written, ...facts, revision: 9 };
    });
    const dry = await run('move start perf-quorum/0 --to b3 --dry-run');
    expect(dry.out).toBe(
      'would move the leader of stream:perf-quorum/0 from b1 to b3: the data is copied, b1 drops its copy, zones 2 -> 1\n',
    );
    expect(admin.node.proposed).toEqual([]);
    const real = await run('move start cache:kv/0 --role follower --from b1 --to b3 --expected-generation 4');
    expect(real.out).toMatch(/^moving the follower of cache:kv\/0 from b1 to b3/);
    expect(asked[1]).toMatchObject({
      shard: 'cache:kv/0',
      role: 'follower',
      from: 'b1',
      expectedGeneration: 4,
      dryRun: false,
      request: { n: 1 },
    });
    expect((await run('move start perf-quorum/0 --role follower --to b3')).code).toBe(3);
    admin.node.serve('move.start', async () => {
      throw new EvenkeelError('refused', 'b3 is at its cap of 2 copies');
    });
    const refused = await run('move start perf-quorum/0 --to b3');
    expect(refused).toEqual({ code: 4, out: '', note: 'error: b3 is at its cap of 2 copies (refused)\n' });
  });

  it('move cancel and shard abandon report what they did', async () => {
    admin.node.serve('move.cancel', async (params) => ({ ...(params as object), detail: 'b3 is dropped' }));
    expect((await run('move cancel cache:kv/0')).note).toBe('cache:kv/0: b3 is dropped\n');
    admin.node.serve('shard.abandon', async (params) => params);
    expect((await run('shard abandon cache:kv/0 --expected-generation 1 --yes')).code).toBe(0);
  });

  it('raft transfer names the new leader, and succeeds if a retry finds it in place', async () => {
    admin.node.serve('raft.transfer', async () => ({ from: 'n2', to: 'n1', term: 4 }));
    expect(await run('raft transfer')).toMatchObject({
      code: 0,
      out: '',
      note: 'n1 leads term 4 instead of n2\n',
    });
    const refused = new EvenkeelError('refused', 'n1 is already the leader');
    let lost = 1;
    admin.node.serve('raft.transfer', async () => {
      lost -= 1;
      throw lost < 0 ? refused : new EvenkeelError('outcome_unknown', 'the connection was lost');
    });
    expect(await run('raft transfer n1')).toMatchObject({ code: 0, note: 'n1 leads\n' });
    expect(await run('raft transfer n1')).toMatchObject({
      code: 4,
      note: 'error: n1 is already the leader (refused)\n',
    });
    lost = 1;
    // A leader other than the requested one is not a success.
    expect((await run('raft transfer n2')).code).toBe(4);
  });

  it('shard show and explain print the reasons', async () => {
    admin.node.serve('shard.explain', async () => {
      throw new EvenkeelError('not_found', 'stream:perf-quorum/9 does not exist');
    });
    expect((await run('shard explain perf-quorum/9')).code).toBe(3);
    expect((await run('shard show perf-quorum/2')).out).toContain(
      'imported: this cluster has not moved it yet',
    );
    const why = {
      rule: 'floor',
      detail: 'b3 leads 1 of 3, its floor is 1',
      rejected: [{ broker: 'b2', by: 'cap' }],
      runnerUp: 'b1',
    };
    const shown = await admin.call('shard.show', { shard: 'stream:perf-quorum/0' });
    const assignment = shown.result?.['assignment'] as Assignment;
    const lagging = { assignment: { ...assignment, replicas: ['b1', 'b2', 'b3'], inSync: ['b1'] } };
    admin.node.serve('shard.explain', async (params) => ({
      ...(params as object),
      decision: null,
      place: ['b1 leads and serves it: it leads 2 of stream:perf-quorum'],
      moves: [],
      next: [{ step: 'stage', role: 'leader', from: 'b1', to: 'b3', reason: 'balance', why }],
      waiting: [{ reason: 'slot', detail: 'one copy is under way' }],
      offsets: {
        generation: assignment.generation,
        leaderOffset: 4_000,
        followers: { b1: 4_000, b2: 1_050 },
      },
      ...lagging,
    }));
    const { out } = await run('shard explain perf-quorum/0');
    expect(out.split('\n').slice(3)).toEqual([
      'it is served',
      'imported: this cluster has not moved it yet',
      'b1 leads and serves it: it leads 2 of stream:perf-quorum',
      'b2 has 1050 of 4000 records',
      'b3 has an unknown number of records; the leader last reported 4000',
      'next pass: stage b1 -> b3 (balance, floor): b3 leads 1 of 3, its floor is 1',
      '  not b2: cap',
      '  runner-up b1',
      'waiting: slot: one copy is under way',
      '',
    ]);
  });
});

describe('exit codes', () => {
  it.each([
    ['resource show nobody', 3],
    ['resource show a//b', 3],
    ['resource create perf-quorum --shards 3', 4],
    ['resource create x', 2],
    ['resource create x --shards many', 2],
    ['resource create x --shards 3 --label novalue', 2],
    ['resource create x --shards 3 --zone-policy rack', 2],
    ['resource create x --shards 0', 3],
    ['resource alter perf-quorum', 3],
    ['resource frobnicate', 2],
    ['broker drain', 2],
    ['broker drain b1 b2', 2],
    ['broker drain b9', 3],
    ['move start perf-quorum/0', 2],
    ['move start perf-quorum/0 --to b1 --role boss', 2],
    ['shard show perf-quorum', 3],
    ['import', 2],
    ['import -f nowhere.json', 3],
    ['broker list --timeout soon', 2],
  ])('%s exits with %i', async (line, code) => {
    const { code: got, out, note } = await run(line);
    expect(got).toBe(code);
    expect(out).toBe('');
    expect(note).toMatch(/error/i);
  });

  it('a call without a Raft leader exits with 5 at its time limit', async () => {
    admin.node.leaderId = null;
    const clock = createHeldClock();
    admin.node.onBarrier = async () => {
      clock.advance(10_000);
      throw new EvenkeelError('no_leader', 'no leader is known');
    };
    const { code, note } = await run('broker list --timeout 20s', { environment: { clock } });
    expect(code).toBe(5);
    expect(note).toBe('error: no leader is known; `evenkeel cluster health` says what to do (no_leader)\n');
    expect((await run('cluster status')).code).toBe(0);
    expect((await run('cluster health')).code).toBe(10);
  });

  it('a call that reaches no node exits with 5 at once', async () => {
    const { address } = admin;
    await admin.stop();
    const { code, note } = await runCli(['broker', 'list'], { env: { EVENKEEL_ENDPOINTS: address } });
    expect(code).toBe(5);
    expect(note).toMatch(
      new RegExp(
        `^error: cannot connect to ${address}/rpc: connect ECONNREFUSED [^:]*:\\d+; check .* \\(unreachable\\)\n$`,
      ),
    );
  });

  it('a write with an unknown outcome exits with 124', async () => {
    const clock = createHeldClock();
    admin.node.onPropose = async (command) => {
      // Once the session is open, 200 ms are left for the write.
      clock.advance(19_800);
      if (command.type !== 'openSession') await new Promise(() => undefined);
    };
    const { code, note } = await run('placement pause --timeout 20s', { environment: { clock } });
    expect(code).toBe(124);
    expect(note).toContain('outcome unknown');
  });

  it('help exits with 0 and prints to stdout, and a missing command exits with 2', async () => {
    const help = await runCli(['broker', '--help']);
    expect(help.code).toBe(0);
    expect(help.out).toContain('drain <broker>');
    expect((await runCli([])).code).toBe(2);
    expect((await runCli(['nonsense'])).code).toBe(2);
  });
});

describe('endpoints', () => {
  it('are tried in turn, from the option or the environment', async () => {
    const dead = '127.0.0.1:1';
    const given = await runCli(['raft', 'status', '--endpoints', `${dead},${admin.address}`]);
    expect(given.code).toBe(0);
    expect(given.out).toContain('node n1  role leader  term 3');
    const env = { EVENKEEL_ENDPOINTS: `${dead}, ${admin.address},` };
    expect((await runCli(['raft', 'status'], { env })).code).toBe(0);
  });
});

describe('watch', () => {
  it('prints a line for each change until interrupted', async () => {
    const { code, out } = await run('watch --from-revision 2', {
      onStart: (interrupt, seen) => {
        admin.node.harness.create('later');
        const timer = setInterval(() => {
          if (seen().out.split('\n').length < 3) {
            if (!admin.node.state.brokers.get('b1')?.drain && seen().out !== '') {
              admin.node.harness.ok({ type: 'setDrain', broker: 'b1', drain: true });
            }
            return;
          }
          clearInterval(timer);
          interrupt();
        }, 5);
      },
    });
    expect(code).toBe(0);
    const lines = out
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line) as object);
    expect(lines).toMatchObject([
      { revision: 3, kind: 'resource', resource: { name: 'later' } },
      { revision: 4, kind: 'broker', broker: { id: 'b1', drain: true } },
    ]);
  });
});
