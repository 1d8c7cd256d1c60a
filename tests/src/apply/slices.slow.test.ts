import { describe, expect, it } from 'vitest';
import { DEFAULT_POLICY } from '../../../placement/model/index.ts';
import type { Entry } from '../../../raft/index.ts';
import { Machine } from '../../../src/apply/index.ts';
import { ROWS_PER_SLICE } from '../../../src/apply/machine.ts';
import { encodeCommand, type Command } from '../../../src/command/index.ts';
import type { ChangeSet, CommandResult } from '../../../src/state/index.ts';
import { ChangeRing } from '../../../src/watch/index.ts';
import { applyAll } from '../../support/apply-all.ts';
import { Harness, importOf } from './harness.ts';
import {
  assignment,
  decided,
  importedBroker,
  layoutHeader,
  registration,
  replicated,
} from '../../support/rows.ts';
import { aimAt } from '../../placement/support/scene.ts';

/** Rows in the long entry of each case: several slices, the last one not full. */
const ROWS = 4 * ROWS_PER_SLICE + 50;
const SHARDS = Array.from({ length: ROWS }, (_, n) => `stream:wide/${n}`);

/** Places every shard on b1 and b2. b1 leads them. */
function wide(): Harness {
  const h = new Harness();
  const rows = {
    brokers: ['b1', 'b2'].map((id) => importedBroker(id, { incarnation: 1 })),
    resources: [replicated('wide', ROWS, { replicationFactor: 2 })],
    assignments: SHARDS.map((shard) => assignment(shard, ['b1', 'b2'])),
  };
  for (const command of importOf(rows)) h.ok(command);
  for (const id of ['b1', 'b2']) h.register(id);
  return h;
}

function entryOf(index: number, command: Command, timeMs: number): Entry {
  const envelope = { version: 1, timeMs, request: null, inTerm: null, command };
  return { index, term: 1, kind: 'command', data: encodeCommand(envelope) };
}

interface Applied {
  readonly results: readonly (CommandResult | null)[];
  readonly turns: number;
  /** The number of changes in each set that watchers got. */
  readonly told: readonly number[];
}

/** Applies one entry in slices. After each, readers must see the state before or after the whole entry. */
function applyInTurns(h: Harness, command: Command): Applied {
  const { machine, state } = h;
  const told: number[] = [];
  const unsubscribe = h.ring.subscribe(
    state.revision,
    (set: ChangeSet) => told.push(set.changes.length),
    () => undefined,
  );
  const { stateHash, appliedIndex, revision, timeMs, maxGeneration } = state;
  const before = { stateHash, appliedIndex, revision, timeMs, maxGeneration };
  const rows = state.assignments.list();
  const brokers = [...state.brokers.values()];
  const copies = new Map(state.copies);
  const moving = new Map(state.moving);
  const entry = entryOf(appliedIndex + 1, command, timeMs + 5);
  let turns = 0;
  let results: (CommandResult | null)[] = [];
  while (results.length === 0) {
    results = machine.apply([entry]);
    turns += 1;
    expect(machine.isPartWay).toBe(results.length === 0);
    if (results.length > 0) break;
    expect(told).toEqual([]);
    expect(state).toMatchObject(before);
    expect(state.assignments.size).toBe(rows.length);
    expect(state.assignments.list()).toEqual(rows);
    expect([...state.brokers.values()]).toEqual(brokers);
    expect(new Map(state.copies)).toEqual(copies);
    expect(new Map(state.moving)).toEqual(moving);
    expect(() => machine.snapshotParts()).toThrow(/half applied/);
  }
  h.log.push(entry);
  unsubscribe();
  return { results, turns, told };
}

const COMMANDS: readonly (readonly [string, Command, number])[] = [
  [
    'a registration with another store',
    {
      type: 'registerBroker',
      broker: registration('b1', { storeId: 'another' }),
    },
    ROWS + 1,
  ],
  [
    'a registration with the same store',
    {
      type: 'registerBroker',
      broker: registration('b2', { storeId: 'store-b2' }),
    },
    ROWS + 1,
  ],
  [
    'a broker that is down',
    { type: 'setLifecycle', broker: 'b2', incarnation: 2, lifecycle: 'down', silentSinceMs: 0 },
    ROWS + 1,
  ],
  [
    'a resource deleted',
    { type: 'deleteResource', kind: 'stream', name: 'wide', expectedRevision: null },
    ROWS + 1,
  ],
  [
    'a long confirm',
    {
      type: 'confirm',
      broker: 'b1',
      incarnation: 2,
      shards: SHARDS.map((shard) => ({ shard, generation: 2 })),
    },
    ROWS,
  ],
  [
    'a long report',
    {
      type: 'report',
      broker: 'b1',
      incarnation: 2,
      shards: SHARDS.map((shard) => ({ shard, generation: 2, inSync: ['b1'], drained: false })),
    },
    ROWS,
  ],
];

describe('a long entry', () => {
  it.each(COMMANDS)(
    '%s: is applied in slices, and readers never see a part of it',
    (_name, command, changes) => {
      const h = wide();
      const replica = new Machine(new ChangeRing());
      applyAll(replica, h.log);
      // Confirms and reports must name the generation after the registrations.
      const generation = h.assignment('stream:wide/0').generation;
      const named =
        command.type === 'confirm' || command.type === 'report'
          ? ({ ...command, shards: command.shards.map((shard) => ({ ...shard, generation })) } as Command)
          : command;
      const { results, turns, told } = applyInTurns(h, named);
      expect(results[0]).toMatchObject({ ok: true });
      expect(told).toEqual([changes]);
      expect(turns).toBeGreaterThanOrEqual(Math.floor(ROWS / ROWS_PER_SLICE));
      // A member that applies more in each call ends with the same bytes.
      applyAll(replica, h.log.slice(replica.view.appliedIndex));
      expect(replica.view.stateHash).toBe(h.state.stateHash);
      expect(replica.snapshot()).toEqual(h.machine.snapshot());
    },
  );

  it('an import over a cluster in use is applied in slices', () => {
    const h = wide();
    const shards = SHARDS.slice(0, ROWS - 7);
    const rows = {
      brokers: [importedBroker('c1')],
      resources: [replicated('wide', ROWS)],
      assignments: shards.map((shard) => assignment(shard, ['c1'])),
    };
    const [part, commit] = importOf(rows, { overwrite: true });
    h.ok(part);
    const { turns } = applyInTurns(h, commit);
    expect(turns).toBeGreaterThanOrEqual(Math.floor((3 * (ROWS - 7)) / ROWS_PER_SLICE));
    expect(h.state.assignments.size).toBe(ROWS - 7);
    expect([...h.state.brokers.keys()]).toEqual(['c1']);
    expect(h.state.policy).toEqual(DEFAULT_POLICY);
  });

  it('allows a snapshot before the next long entry starts', () => {
    const h = wide();
    const at = h.state.appliedIndex;
    const [, confirm] = COMMANDS.find(([name]) => name === 'a long confirm') ?? [];
    const entries = [1, 2, 3, 4].map((n) => entryOf(at + n, confirm as Command, 0));
    const moments: number[] = [];
    while (h.state.appliedIndex < at + entries.length) {
      h.machine.apply(entries.slice(h.state.appliedIndex - at));
      if (!h.machine.isPartWay) moments.push(h.state.appliedIndex - at);
    }
    expect(moments).toEqual([1, 2, 3, 4]);
  });

  it('is applied again from its start after a crash', () => {
    const h = wide();
    const snapshot = h.machine.snapshot();
    const at = h.state.appliedIndex;
    const [, remove] = COMMANDS.find(([name]) => name === 'a resource deleted') ?? [];
    const entry = entryOf(at + 1, remove as Command, 0);
    expect(h.machine.apply([entry])).toEqual([]);
    const restarted = new Machine(new ChangeRing());
    restarted.restore(snapshot, at);
    applyAll(restarted, [entry]);
    applyAll(h.machine, [entry]);
    expect(restarted.view.stateHash).toBe(h.state.stateHash);
    expect(restarted.snapshot()).toEqual(h.machine.snapshot());
  });

  it('is dropped half-way when a snapshot is installed', () => {
    const h = wide();
    const at = h.state.appliedIndex;
    const ahead = new Machine(new ChangeRing());
    applyAll(ahead, h.log);
    const [, remove] = COMMANDS.find(([name]) => name === 'a resource deleted') ?? [];
    const entry = entryOf(at + 1, remove as Command, 0);
    applyAll(ahead, [entry]);
    expect(h.machine.apply([entry])).toEqual([]);
    h.machine.restore(ahead.snapshot(), at + 1);
    expect(h.machine.isPartWay).toBe(false);
    expect(h.state.stateHash).toBe(ahead.view.stateHash);
    h.ok({ type: 'openSession' });
    expect(h.state.appliedIndex).toBe(at + 2);
  });
});

describe('many short entries', () => {
  it('are applied in slices', () => {
    const h = new Harness();
    const entries = Array.from({ length: 3 * ROWS_PER_SLICE }, (_, i) =>
      entryOf(i + 1, { type: 'openSession' }, 0),
    );
    expect(h.machine.apply(entries)).toHaveLength(ROWS_PER_SLICE);
    expect(h.state.appliedIndex).toBe(ROWS_PER_SLICE);
  });
});

describe('a restore in steps', () => {
  it('reads a few rows in each step, and replaces the state at the last', () => {
    const h = wide();
    const g = new Harness();
    g.register('b9');
    const steps = g.machine.restoreInSteps(h.state.appliedIndex);
    const chunks = [h.machine.snapshot()];
    let taken = 0;
    for (let step = steps.next(null); step.done !== true;) {
      step = steps.next(step.value === 'chunk' ? (chunks.pop() ?? null) : null);
      if (step.done === true) break;
      taken += 1;
      expect([...g.state.brokers.keys()]).toEqual(['b9']);
    }
    expect(taken).toBeGreaterThanOrEqual(Math.floor(ROWS / ROWS_PER_SLICE));
    expect(g.machine.snapshot()).toEqual(h.machine.snapshot());
    expect(g.state.stateHash).toBe(h.state.stateHash);
  });
});

describe('other commands that touch many rows', () => {
  const COUNT = ROWS_PER_SLICE + 50;
  const names = SHARDS.slice(0, COUNT);
  const aims = names.map((shard) => ({ shard, ...aimAt(['b2', 'b1']) }));
  const last = (id: number) => ({ header: layoutHeader({ id }), answers: 99 });
  const selection = { kind: null, selector: null };
  let base: Harness | undefined;

  /** Every shard has an aim, and b3 to b252 are cordoned for 1 ms. */
  function aimed(): Harness {
    if (base === undefined) {
      base = new Harness();
      const cordoned = names.map((_, n) =>
        importedBroker(`b${n + 3}`, { cordon: { untilMs: 1, reason: '' } }),
      );
      const rows = {
        brokers: [importedBroker('b1'), importedBroker('b2'), ...cordoned],
        resources: [replicated('wide', COUNT)],
        assignments: names.map((shard) => assignment(shard, ['b1', 'b2'])),
      };
      for (const command of importOf(rows)) base.ok(command);
      base.ok({ type: 'layout', part: 0, aims, last: last(1) });
      base.ok({ type: 'layout', part: 0, aims: [], last: null });
    }
    const h = new Harness();
    h.machine.restore(base.machine.snapshot(), base.state.appliedIndex);
    return h;
  }

  it.each<[string, (h: Harness) => Command]>([
    [
      'an eviction',
      () => ({ type: 'evictBroker', broker: 'b2', unresponsive: null, force: true, unheard: [] }),
    ],
    [
      'a new minInSync',
      () => ({ type: 'alterResource', kind: 'stream', name: 'wide', expectedRevision: null, minInSync: 2 }),
    ],
    [
      'a new minInSync for all',
      () => ({ type: 'alterResources', selection, patch: { minInSync: 2 }, unchangedSince: null }),
    ],
    ['a deletion of all', () => ({ type: 'deleteResources', selection, unchangedSince: null })],
    ['pruning', () => ({ type: 'applyResources', resources: [], prune: selection, unchangedSince: null })],
    ['a layout that ends many aims', () => ({ type: 'layout', part: 0, aims: [], last: last(2) })],
    ['the last part of a layout', () => ({ type: 'layout', part: 1, aims: [], last: last(2) })],
    ['a discard', () => ({ type: 'discardLayout', id: 1 })],
    ['the end of many modes', () => ({ type: 'endModes' })],
    [
      'a long placement',
      (h) => ({ type: 'placement', rows: names.map((shard) => h.row({ shard, next: decided(['b1']) })) }),
    ],
  ])('%s lets other work run, and shows readers nothing before its end', (_, commandOf) => {
    const h = aimed();
    const seen = () => [
      h.state.stateHash,
      h.state.bytes,
      h.state.layout,
      h.state.events,
      h.state.resources.get('stream:wide'),
      h.assignment(names[0]),
    ];
    const before = seen();
    const entry = entryOf(h.state.appliedIndex + 1, commandOf(h), 5);
    expect(h.machine.apply([entry])).toEqual([]);
    expect(seen()).toEqual(before);
    expect(() => h.machine.snapshot()).toThrow('half applied');
    expect(applyAll(h.machine, [entry])).toMatchObject([{ ok: true }]);
  });
});

it('a short entry that crosses the end of a slice is finished in it', () => {
  const h = new Harness();
  h.create('s', { shards: 50 });
  const at = h.state.appliedIndex;
  const entries = Array.from({ length: ROWS_PER_SLICE - 1 }, (_, i) =>
    entryOf(at + i + 1, { type: 'openSession' }, 0),
  );
  const remove = { type: 'deleteResource', kind: 'stream', name: 's', expectedRevision: null } as const;
  expect(h.machine.apply([...entries, entryOf(at + ROWS_PER_SLICE, remove, 0)])).toHaveLength(ROWS_PER_SLICE);
});
