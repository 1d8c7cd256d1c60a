/**
 * The CPU time of each turn of a node's event loop, for each kind of work, at 100,000 shards on 100 brokers. Raft runs in the
 * same thread. Prints the table of docs/reference/benchmarks.md. Linux only.
 *   npm run bench -- steps [--layout 1] [--rounds 3] [--match 'export|snapshot']
 */
import { setImmediate as endOfTurn } from 'node:timers/promises';
import { MessageChannel } from 'node:worker_threads';
import { parseArgs } from 'node:util';
import type * as placementModule from '../../placement/index.ts';
import { brokerSettings, defaultsOf, type Assignment, type Resource } from '../../placement/model/index.ts';
import type * as feedModule from '../../src/watch/index.ts';
import type * as pushesModule from '../../src/wire/broker/shared-pushes.ts';
import type * as watchModule from '../../src/wire/broker/watch.ts';
import type { Command } from '../../src/command/index.ts';
import { Activity, type ControlNode } from '../../src/node/index.ts';
import type * as feederModule from '../../src/control/planner/state-feeder.ts';
import { packAssignments } from '../../src/control/planner/packed.ts';
import type * as figuresModule from '../../src/metrics/index.ts';
import type * as jsonModule from '../../src/platform/encoding/json-in-slices.ts';
import { Semaphore } from '../../src/platform/semaphore.ts';
import type * as turnsModule from '../../src/platform/net/limits/one-per-turn.ts';
import type * as wireModule from '../../src/wire/index.ts';
import { VirtualClock } from '../../tests/support/fakes/virtual-clock.ts';
import { built } from '../support/built.ts';
import { threadCpuMs } from '../support/loop-stops.ts';
import {
  brokersOf,
  LAYOUTS,
  NO_REPORTS,
  NOW_MS,
  placedBy,
  resourcesOf,
  shardCount,
} from '../support/planner/layouts.ts';
import { inParts, Member, type Log } from '../support/steps-member.ts';

const { values } = parseArgs({
  options: {
    layout: { type: 'string', default: '1' },
    rounds: { type: 'string', default: '3' },
    match: { type: 'string', default: '' },
  },
});
const chosen = LAYOUTS[Number(values.layout)];
if (chosen === undefined) throw new Error(`--layout must be 0 to ${LAYOUTS.length - 1}`);
const layout = chosen;
const rounds = Number(values.rounds);
const wanted = new RegExp(values.match);

const { plan } = await built<typeof placementModule>('placement/index.js');
const { StateFeeder } = await built<typeof feederModule>('src/control/planner/state-feeder.js');
const { placementFigures } = await built<typeof figuresModule>('src/metrics/index.js');
const { jsonInSlices } = await built<typeof jsonModule>('src/platform/encoding/json-in-slices.js');
const { onePerTurn } = await built<typeof turnsModule>('src/platform/net/limits/one-per-turn.js');
const { FanOut } = await built<typeof feedModule>('src/watch/index.js');
const { SharedPushes } = await built<typeof pushesModule>('src/wire/broker/shared-pushes.js');
const { BrokerWatch, MAX_SNAPSHOTS_AT_ONCE } = await built<typeof watchModule>('src/wire/broker/watch.js');
const { RPC_METHODS } = await built<typeof wireModule>('src/wire/index.js');

const REPORTED = 10_000;
const clock = new VirtualClock();
const shared = onePerTurn(clock);

/**
 * Prepares one round of a kind of work.
 * @returns a function that runs the next turn, and returns false after the last
 */
type Begin = () => () => boolean | Promise<boolean>;

/** Prints the round with the shortest longest turn, because other processes disturb the others. */
async function measure(name: string, begin: Begin): Promise<void> {
  if (!wanted.test(name)) return;
  let best: number[] = [];
  for (let round = 0; round < rounds; round++) {
    const next = begin();
    const turns: number[] = [];
    // The garbage of the preparation is not part of the work.
    globalThis.gc?.();
    await endOfTurn();
    for (let more = true; more;) {
      const before = threadCpuMs();
      more = await next();
      // V8 collects garbage in small tasks between turns. Without them, it would all fall into one turn.
      await endOfTurn();
      turns.push(threadCpuMs() - before);
    }
    turns.sort((a, b) => a - b);
    if (round === 0 || (turns.at(-1) ?? 0) < (best.at(-1) ?? 0)) best = turns;
  }
  const at = (part: number): string => (best[Math.floor((best.length - 1) * part)] ?? 0).toFixed(1);
  const seconds = best.reduce((sum, ms) => sum + ms, 0) / 1_000;
  console.log(`| ${name} | ${best.length} | ${at(0.5)} | ${at(0.99)} | ${at(1)} | ${seconds.toFixed(2)} |`);
}

/** Work that continues in later turns through `defer`. */
function deferring(start: () => unknown): Begin {
  return () => {
    let isBegun = false;
    let result: unknown;
    return async () => {
      if (isBegun) await clock.turn();
      else result = start();
      isBegun = true;
      if (clock.isIdle) await Promise.race([result, endOfTurn()]);
      return !clock.isIdle;
    };
  };
}

function applying(log: Log, command: Command): Begin {
  return () => {
    const member = new Member(log);
    const entries = [member.entry(command)];
    return () => member.machine.apply(entries).length === 0;
  };
}

const CHUNK_BYTES = 256 * 1024;

function stepping(steps: () => Iterator<unknown>): Begin {
  return () => {
    const iterator = steps();
    return () => iterator.next().done !== true;
  };
}

/** A restore that gets its data in chunks, as from the disk. */
function* restoring({ snapshot, index }: Log): Generator<void> {
  const steps = new Member(null).machine.restoreInSteps(index);
  let at = 0;
  let step = steps.next(null);
  while (step.done !== true) {
    yield;
    const hasMore = step.value === 'chunk' && at < snapshot.length;
    step = steps.next(hasMore ? snapshot.subarray(at, (at += CHUNK_BYTES)) : null);
  }
}

function registration(id: string, storeId: string): Command {
  const broker = {
    ...defaultsOf(brokerSettings),
    id,
    zone: 'a',
    addresses: { data: `${id}:9000` },
    labels: {},
    storeId,
    starts: null,
  };
  return { type: 'registerBroker', broker };
}

/** A cluster with these rows in which every broker has registered. */
function logOf(resources: readonly Resource[], assignments: readonly Assignment[]): Log {
  const member = new Member(null);
  for (const command of member.importOf(brokersOf(layout.brokers), resources, assignments))
    member.apply(command);
  for (const { id } of brokersOf(layout.brokers)) member.apply(registration(id, `store-${id}`));
  return member.log();
}

const MAX_ANSWER_BYTES = 2 ** 30;

async function answering(member: Member, name: string, params: object): Promise<unknown> {
  const method = RPC_METHODS.find((each) => each.name === name);
  if (method === undefined) throw new Error(`no method ${name}`);
  // A copy, so that results cached for a revision are computed again.
  const node = {
    state: { ...member.machine.view },
    leadership: () => ({ leaderId: null }),
  } as unknown as ControlNode;
  const context = {
    node,
    clock: shared,
    admitLarge: () => Promise.resolve(),
    askLeader: () => Promise.resolve(NOW_MS),
  } as never;
  const answer = await method.handle(context, method.parse({ consistency: 'local', ...params }));
  return jsonInSlices(answer, shared, MAX_ANSWER_BYTES);
}

/** Sends a change of 3,000 rows to a watch of each broker. */
function watching(log: Log, command: Command): Begin {
  return () => {
    const member = new Member(log);
    const node = {
      state: member.machine.view,
      feed: member.ring,
      activity: new Activity(),
    } as unknown as ControlNode;
    const gate = new Semaphore(MAX_SNAPSHOTS_AT_ONCE);
    const host = {
      gate,
      node,
      clock: shared,
      fanOut: new FanOut(member.ring, shared),
      shared: new SharedPushes(),
      unreadBytes: () => 0,
      tooSlow: () => undefined,
      push: (message: object) => void JSON.stringify(message),
    };
    const { revision } = member.machine.view;
    for (const [n, { id }] of brokersOf(layout.brokers).entries())
      new BrokerWatch(host, n, { broker: id }).start(revision);
    let isApplied = false;
    const entries = [member.entry(command)];
    return async () => {
      if (isApplied) await clock.turn();
      else isApplied = member.machine.apply(entries).length > 0;
      return !isApplied || !clock.isIdle;
    };
  };
}

function feeding(log: Log): Begin {
  return () => {
    const member = new Member(log);
    const { port1 } = new MessageChannel();
    const feeder = new StateFeeder(member.machine.view, member.ring, () => undefined);
    feeder.start(() => undefined);
    return () => {
      const part = feeder.next();
      if (part !== null) port1.postMessage({ ...part, assignments: packAssignments(part.assignments) });
      else port1.close();
      return part !== null;
    };
  };
}

const resources = resourcesOf(layout);
const brokers = brokersOf(layout.brokers);
const empty = {
  nowMs: NOW_MS,
  firstRegisteredAtMs: 0,
  layout: null,
  events: [],
  brokers,
  resources,
  assignments: [],
};
const { DEFAULT_POLICY } = await built<typeof placementModule>('placement/index.js');
const first = plan({ ...empty, policy: DEFAULT_POLICY }, NO_REPORTS);
const placed = placedBy(first);
const log = logOf(resources, placed);
const view = new Member(log).machine.view;
const led = view.assignments
  .list()
  .filter(({ leader }) => leader === 'b1')
  .slice(0, REPORTED);
const incarnation = view.brokers.get('b1')?.incarnation ?? 0;
const of = { broker: 'b1', incarnation };
const reported = led.map(({ shard, generation }) => ({ shard, generation, inSync: ['b1'], drained: false }));

console.log('| work | turns | p50 ms | p99 ms | longest ms | total CPU s |');
console.log('| --- | ---: | ---: | ---: | ---: | ---: |');
await measure('a broker registers with a new store: 3,000 rows', applying(log, registration('b1', 'other')));
await measure(
  'a broker registers with the same store: 3,000 rows',
  applying(log, registration('b1', 'store-b1')),
);
await measure(
  'a broker is declared down: 3,000 rows',
  applying(log, { type: 'setLifecycle', ...of, lifecycle: 'down', silentSinceMs: 0 }),
);
await measure(
  `a report of the ${led.length} shards it leads`,
  applying(log, { type: 'report', ...of, shards: reported }),
);
const deletion = { type: 'deleteResource', kind: 'stream', name: 's0', expectedRevision: null } as const;
const DELETED = 'a resource of 100,000 shards is deleted';
if (wanted.test(DELETED)) {
  const wide = logOf(
    resourcesOf({ ...layout, streams: 1, shards: shardCount(layout), caches: 0 }),
    placed.map((row, n) => ({ ...row, shard: `stream:s0/${n}` })),
  );
  await measure(DELETED, applying(wide, deletion));
}
const IMPORTED = 'an import that replaces 100,000 shards becomes visible';
if (wanted.test(IMPORTED)) {
  const member = new Member(log);
  const commands = member.importOf(brokers, resources, placed);
  const commit = commands.pop();
  if (commit === undefined) throw new Error('an import has a closing entry');
  for (const command of commands) member.apply(command);
  await measure(IMPORTED, applying(member.log(), commit));
}
const AIMED = 'a layout that moves 100,000 shards becomes visible';
if (wanted.test(AIMED)) {
  const member = new Member(log);
  const parts = inParts(
    placed.map(({ shard, replicas }) => ({
      shard,
      leader: replicas[1]!,
      replicas,
      reason: 'balance' as const,
    })),
  );
  parts.forEach((aims, part) => member.apply({ type: 'layout', part, aims, last: null }));
  const last = { header: first.layout!, answers: 0 };
  await measure(AIMED, applying(member.log(), { type: 'layout', part: parts.length, aims: [], last }));
}
await measure(
  'a registration of 3,000 rows is sent to 100 watches',
  watching(log, registration('b1', 'other')),
);
await measure(
  'a snapshot is taken',
  stepping(() => new Member(log).machine.snapshotParts()),
);
await measure(
  'a snapshot is restored',
  stepping(() => restoring(log)),
);
await measure('the state is sent to the planner', feeding(log));
const member = new Member(log);
await measure(
  'placement metrics of a scrape',
  deferring(() => placementFigures({ ...member.machine.view }, shared)),
);
for (const [name, params] of [
  ['export', {}],
  ['placement.levels', {}],
  ['placement.replication', {}],
  ['broker.list', {}],
  ['resource.list', {}],
  ['shard.list', {}],
  ['shard.list', { broker: 'b1' }],
] as const) {
  const filter = Object.keys(params).length === 0 ? '' : ' of one broker';
  await measure(
    `\`${name}\`${filter}`,
    deferring(() => answering(member, name, params)),
  );
}
