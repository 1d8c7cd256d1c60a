import { expect, it } from 'vitest';
import { workerLabel } from '../../../../placement/model/broker/workers.ts';
import { traitLabels } from '../../../../placement/model/index.ts';
import { DAMPING_REASONS } from '../../../../placement/model/broker/damping.ts';
import type { Incident, Suspect } from '../../../../src/control/workers/incidents.ts';
import { judge, type Occasion } from '../../../../src/control/workers/judge.ts';
import type { AssignmentRow, BrokerRow } from '../../../../src/state/index.ts';
import { brokerRow, HandState } from '../../../support/fakes/hand-state.ts';

const NOW = 1_000_000;
const labels = workerLabel('stream:s', 4);
const V2 = { labels: { ...labels, ...traitLabels({ release: 'v2' }) }, registeredAtMs: NOW };
const OWNERS = ['a', 'a', 'b', 'c'];

/** Workers a, b and c own four shards, and d is gone. A case changes their rows, and is a tick unless a worker crashes. */
interface Case {
  workers?: Record<string, Partial<BrokerRow>>;
  shards?: Record<number, Partial<AssignmentRow>>;
  incidents?: Incident[];
  suspects?: Suspect[];
  crashes?: string;
  failsRequests?: string;
  /** By worker: whether it has been reached. The default is `reached`. */
  reach?: Record<string, string>;
  failedAtMs?: number;
}

function outcomeOf({
  workers = {},
  shards = {},
  incidents = [],
  suspects = [],
  crashes,
  failsRequests,
  reach: reaches = {},
  failedAtMs = NOW,
}: Case): string[] {
  const hand = new HandState();
  const state = hand.view;
  hand.stream('s', 4, { durable: false, replicationFactor: 1 });
  const all = ['a', 'b', 'c', 'd'].map((id) =>
    hand.broker(id, { labels, ...(workers[id] ?? (id === 'd' && { lifecycle: 'left' })) }),
  );
  const rows = OWNERS.map((id, n) => hand.shard(`stream:s/${n}`, [id], { epoch: 2, ...shards[n] }));
  const unserved = rows
    .filter((row) => row.parked ?? row.failed)
    .map(({ shard, parked }) => ({ shard, cause: parked ? 'parked' : 'handler_fails', sinceMs: 0 }) as const);
  const traffic = failsRequests
    ? [{ broker: failsRequests, requests: 50, failed: 50, isUnreachable: false }]
    : [];
  const reach = all.map(({ id }) => ({ broker: id, state: reaches[id] ?? 'reached', failedAtMs }));
  const occasion: Occasion = crashes
    ? { kind: 'crash', worker: state.brokers.get(crashes)!, atMs: NOW }
    : { kind: 'tick', unserved, traffic, reach, isProposing: false };
  const facts = {
    state,
    nowMs: NOW,
    heartbeatDelayMs: 0,
    workersOf: () => all,
    isHeard: () => true,
    unservedBy: () => [],
  };
  const {
    commands,
    mayLeave = [],
    neverReached = [],
  } = judge(
    facts,
    { incidents: Object.freeze(incidents), suspects: new Map(suspects.map((each) => [each.shard, each])) },
    occasion,
  );
  return [
    ...commands.map((command) =>
      [
        command.type,
        'broker' in command ? command.broker : command.shard.at(-1),
        'forMs' in command ? command.forMs : [],
      ]
        .flat()
        .join(' '),
    ),
    ...neverReached.map((id) => `empty ${id}`),
    ...Array.from(mayLeave, (shard) => `move ${shard.at(-1)}`),
  ];
}

const fails = (...on: string[]) => ({ failed: { on, epoch: 2 } });
const OUTAGE = OWNERS.map((id) => fails(id));
const parked = (untilMs: number) => ({
  parked: { atMs: NOW - 10_000, untilMs, crashes: 4, on: ['a'], reason: '' },
});
const experiment = (worksForMs: number): Incident => ({
  kind: 'experiment',
  shard: 'stream:s/2',
  worker: brokerRow('a'),
  activationMs: 0,
  worksSinceMs: NOW - worksForMs,
});
const suspect = (shard: number, crashes: number, parkedMs?: number): Suspect => ({
  serial: 0,
  shard: `stream:s/${shard}`,
  crashes,
  independent: crashes,
  missed: 0,
  on: ['c'],
  atMs: NOW - 7_000,
  parkedMs,
});
const recovering = (worker: string): Incident => ({
  kind: 'failure',
  worker,
  resource: 'stream:s',
  atMs: NOW - 30_000,
});
const idleTrial: Incident = {
  kind: 'idleTrial',
  trial: '["v2",["stream:s"]]',
  reason: 'nothingToTry',
  sinceMs: NOW - 10_000,
};
const trying = { damping: { untilMs: NOW + 1, reason: DAMPING_REASONS.trying } };

it.each<[string, Case, string[]]>([
  ['all is well', {}, []],
  ['two shards of a worker fail', { shards: [fails('a'), fails('a')] }, ['move 0']],
  ['its experiment is under way', { shards: [fails('a')], incidents: [experiment(500)] }, []],
  [
    'its experiment has worked',
    { shards: [fails('a')], incidents: [experiment(1_500)] },
    ['judgeWorker a 10000', 'move 0'],
  ],
  [
    'it has relapsed',
    { workers: { a: { downsAtMs: [NOW - 1] } }, incidents: [experiment(1_500)] },
    ['judgeWorker a 20000'],
  ],
  ['a shard fails on three workers', { shards: [fails('b', 'c', 'a')] }, []],
  ['all shards fail', { shards: OUTAGE }, []],
  [
    'the others have only just recovered',
    { shards: [fails('a')], incidents: ['b', 'c'].map(recovering) },
    [],
  ],
  [
    'a trial fails',
    { workers: { c: { ...V2, untried: true } }, shards: { 3: fails('c') } },
    ['judgeWorker c 10000', 'move 3'],
  ],
  [
    'a trial has nothing to try',
    { workers: { d: { ...V2, untried: true } }, shards: OUTAGE, incidents: [idleTrial] },
    ['judgeWorker d'],
  ],
  [
    'it has failed before',
    { workers: { d: { ...V2, untried: true, downsAtMs: [1] } }, shards: OUTAGE, incidents: [idleTrial] },
    [],
  ],
  ['a new release fails its requests', { workers: { a: V2 }, failsRequests: 'a' }, ['setMode a 3600000']],
  ['it has a single shard', { workers: { b: V2 }, failsRequests: 'b' }, ['setMode b 3600000']],
  ['a third crash', { crashes: 'a', suspects: [suspect(0, 2)] }, []],
  ['a fourth crash', { crashes: 'a', suspects: [suspect(0, 3)] }, ['parkShard 0 10000']],
  ['another shard was in all four', { crashes: 'a', suspects: [suspect(0, 3), suspect(1, 3)] }, []],
  ['the same machine crashes again', { crashes: 'c', suspects: [suspect(3, 3)] }, []],
  [
    'a spare crashes',
    { workers: { c: trying }, crashes: 'c', suspects: [suspect(3, 4, 10_000)] },
    ['parkShard 3 20000', 'setMode c '],
  ],
  ['nobody has ever reached a worker', { reach: { a: 'missed' } }, ['judgeWorker a 30000']],
  [
    'that worker backs off',
    {
      reach: { a: 'missed' },
      workers: { a: { damping: { untilMs: NOW + 1, reason: DAMPING_REASONS.failures } } },
    },
    ['empty a'],
  ],
  [
    'its back-off is over, and no hop has failed since',
    { reach: { a: 'missed' }, failedAtMs: NOW - 30_000 },
    [],
  ],
  ['a worker was reached once', { reach: { a: 'lost' } }, []],
  ['most workers are not reached', { reach: { a: 'missed', b: 'lost' } }, []],
  [
    'no worker is known to be reachable',
    { reach: { a: 'missed', b: 'untried', c: 'untried', d: 'untried' } },
    [],
  ],
  ['a parked shard is not due', { shards: [parked(NOW + 1)] }, []],
  ['it is due', { shards: [parked(NOW)] }, ['setMode b 40000']],
  [
    'it is due, and a worker is idle',
    { workers: { d: {} }, shards: [parked(NOW)] },
    ['setMode d 20000', 'unparkShard 0'],
  ],
  [
    'a hotfix has come',
    { workers: { d: V2 }, shards: [parked(NOW + 1)] },
    ['setMode d 5000', 'unparkShard 0'],
  ],
])('%s', (_, given, expected) => {
  expect(outcomeOf(given)).toEqual(expected);
});
