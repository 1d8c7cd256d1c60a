import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { DEFAULT_POLICY, MAX_COUNTER, type ClusterFile } from '../../../placement/model/index.ts';
import { workerLabel } from '../../../placement/model/broker/workers.ts';
import { versionOf } from '../../../placement/model/features.ts';
import { exportCluster, parseClusterFile } from '../../../src/cluster-file/index.ts';
import type { Command, CommandResult } from '../../../src/command/index.ts';
import { COMMANDS } from '../../../src/command/types.ts';
import { decodeSnapshot } from '../../../src/state/index.ts';
import { aimAt } from '../../placement/support/scene.ts';
import { drained } from '../../support/drained.ts';
import { Harness, importOf } from './harness.ts';
import { otherCommands } from './other-commands.ts';
import { prepare, runScript, scriptArbitrary } from './script.ts';
import {
  assignment,
  decided,
  importedBroker,
  layoutHeader,
  registration,
  replicated,
} from '../../support/rows.ts';
import { SCALE, scaled } from '../../support/scale.ts';

function exported(h: Harness): ClusterFile {
  return parseClusterFile(JSON.stringify(drained(exportCluster(h.state, h.state.timeMs))));
}

/** Returns the commands that import a file: one part and the commit. */
function imported(h: Harness, file: ClusterFile, importId: string): CommandResult[] {
  const { brokers, resources, assignments, policy, stops = [], timeMs = null } = file;
  const rows = { brokers: [...brokers], resources: [...resources], assignments: [...assignments] };
  return importOf(rows, { importId, policy, stops, timeMs, overwrite: true }).map((command) => h.do(command));
}

const measuresOf = ({ assignments }: ClusterFile) =>
  assignments.map(({ shard, load, sizeBytes }) => [shard, load, sizeBytes]);

function expectReadable(h: Harness): void {
  expect(decodeSnapshot(h.machine.snapshot()).stateHash).toBe(h.state.stateHash);
}

const fileOf = (counter: number) => ({
  brokers: [importedBroker('b1', { incarnation: counter }), importedBroker('b2', { incarnation: counter })],
  resources: [replicated('s', 2)],
  assignments: [
    assignment('stream:s/0', ['b1', 'b2'], { generation: counter, epoch: counter }),
    assignment('stream:s/1', ['b2', 'b1'], { generation: 1, epoch: 1 }),
  ],
});

/** Adds a service, which no script has. Returns commands that judge its worker, park both its shards, and unpark one. */
function containment(h: Harness, n: number): Command[] {
  h.ok({ type: 'raiseVersion', to: versionOf('containment') });
  const labels = workerLabel('stream:jobs', 2);
  const { incarnation } = h.register('w1', { labels });
  h.create('jobs', { shards: 2, replicationFactor: 1, durable: false, constraints: { brokers: labels } });
  const shards = ['stream:jobs/0', 'stream:jobs/1'];
  for (const shard of shards) h.place({ shard, next: decided(['w1']) });
  const parking = { reason: 'a "test"', crashes: n % 9, on: ['w1'], forMs: n % 3 === 0 ? null : 60_000 };
  return [
    { type: 'judgeWorker', broker: 'w1', incarnation, verdict: n % 2 === 0 ? 'fails' : 'works' },
    ...shards.map((shard) => ({ type: 'parkShard', shard, ...parking }) as const),
    { type: 'unparkShard', shard: 'stream:jobs/1', expectedGeneration: null },
  ];
}

/** Adds a stream on two new brokers. Returns commands by which its follower speaks for its copy. */
function copyStates(h: Harness): Command[] {
  h.ok({ type: 'raiseVersion', to: Math.max(versionOf('copyAddresses'), versionOf('failedCopies')) });
  h.register('own1');
  const { incarnation } = h.register('own2');
  h.create('own', { shards: 1, replicationFactor: 2 });
  const shard = 'stream:own/0';
  h.place({ shard, next: decided(['own1', 'own2']) });
  const { generation } = h.state.assignments.get(shard)!;
  const from = { broker: 'own2', incarnation };
  return [
    { type: 'setCopyAddresses', ...from, shards: [{ shard, address: 'own2:6379' }] },
    { type: 'markCopies', ...from, shards: [{ shard, generation, error: 'a "test"' }] },
  ];
}

/** Only a restored cluster takes these. tests/src/backup reads its snapshots. */
const AFTER_A_RESTORE = ['takeInventory', 'resumeShards'];

describe('after random commands the state', () => {
  it('can be read from its snapshot and imported from its export', async () => {
    const accepted = new Set<string>();
    const draws = fc.iterator(fc.noBias(fc.nat(100_000)), { minLength: Infinity });
    await fc.assert(
      fc.property(scriptArbitrary, draws, (script, numbers) => {
        const h = new Harness();
        const draw = (): number => numbers.next().value as number;
        prepare(h);
        runScript(h, script, (command, result) => {
          if (command !== null && result?.ok === true) accepted.add(command.type);
          const others = otherCommands(h, draw() % 1_000);
          // After every second command or so.
          for (const other of [others[draw() % (2 * others.length)] ?? []].flat())
            if (h.do(other).ok) accepted.add(other.type);
        });
        const commands = ['late1', 'late2'].map((id) => ({ registerBroker: { broker: registration(id) } }));
        h.do({ type: 'raiseVersion', to: versionOf('batches') });
        if (h.do({ type: 'batch', commands }).ok) accepted.add('batch');
        h.do({ type: 'raiseVersion', to: versionOf('strandedStores') });
        const refusal = { reason: 'went_back', why: 'has seen more' } as const;
        for (const command of [
          { type: 'noteRefusal', broker: 'late3', storeId: 's3', refusal },
          { type: 'noteRefusal', broker: 'late4', storeId: null, refusal },
          { type: 'dismissRecords', broker: 'late3' },
          { type: 'allowLongLeases', untilMs: 90_000 },
          { type: 'setLongestLease', ms: 4_545 },
        ] as const)
          if (h.do(command).ok) accepted.add(command.type);
        const kept = { copies: 1, records: 2, shards: ['stream:s/0'] };
        for (const command of [
          ...containment(h, draw()),
          { type: 'raiseVersion', to: versionOf('epochControl') },
          { type: 'noteReplaced', broker: 'late5', storeId: 's5', kept },
          { type: 'raiseEpochs', above: draw(), resources: null },
          { type: 'widenEpochs' },
          { type: 'noteStall', broker: 'w1', stalledMs: draw() },
        ] as const) {
          h.ok(command);
          accepted.add(command.type);
        }
        for (const command of copyStates(h)) {
          h.ok(command);
          accepted.add(command.type);
        }
        expectReadable(h);
        const file = exported(h);
        for (const target of [new Harness(), h]) {
          for (const result of imported(target, file, '999999')) expect(result).toMatchObject({ ok: true });
          expectReadable(target);
          expect(measuresOf(exported(target))).toEqual(measuresOf(file));
        }
      }),
      { numRuns: scaled(150) },
    );
    const missed = Object.keys(COMMANDS).filter((type) => !accepted.has(type));
    // Some commands need a rare state, which only the full number of runs reaches.
    if (SCALE >= 1) expect(missed).toEqual(AFTER_A_RESTORE);
    else expect(missed.length).toBeLessThan(accepted.size);
  });

  it('uses one generation and one incarnation for each import of its own export', () => {
    const h = new Harness();
    for (const command of importOf(fileOf(7))) h.ok(command);
    for (let round = 1; round <= 60; round += 1) {
      expect(imported(h, exported(h), String(round)).every(({ ok }) => ok)).toBe(true);
      expect(h.state.maxGeneration).toBe(7 + round);
      expect(h.broker('b1').incarnation).toBe(7 + round);
    }
    expectReadable(h);
    expect(h.register('b1').incarnation).toBe(68);
  });

  it('has room to count after the import of a file with counters at their limit', () => {
    const h = new Harness();
    for (let i = 0; i < 4; i += 1) {
      const [part, commit] = importOf(fileOf(MAX_COUNTER), { importId: String(i), overwrite: true });
      h.ok(part);
      h.ok(commit);
      h.register('b1');
      h.register('b2', { storeId: 'another' });
    }
    expect(h.state.maxGeneration).toBeLessThan(100);
    expectReadable(h);
    expect(h.register('b1').incarnation).toBeLessThan(100);
  });
});

it('an export leaves out a layout that an import would refuse', () => {
  const h = new Harness();
  for (const command of importOf(fileOf(1))) h.ok(command);
  const layOut = (id: number) => {
    const last = { header: layoutHeader({ id }), answers: h.state.appliedIndex };
    h.ok({ type: 'layout', part: 0, aims: [{ shard: 'stream:s/0', ...aimAt(['b2', 'b1']) }], last });
  };
  layOut(1);
  expect(exported(h).layout?.id).toBe(1);
  h.ok({ type: 'setDrain', broker: 'b2', drain: true });
  layOut(2);
  expect(exported(h).layout).toBeUndefined();
});

describe('a counter at its limit', () => {
  it('is refused in the first part of an import', () => {
    const h = new Harness();
    const rows = fileOf(MAX_COUNTER + 1);
    for (const wrong of [{ brokers: rows.brokers }, { assignments: rows.assignments }]) {
      expect(h.refused(importOf(wrong)[0])).toMatchObject({ code: 'limit_exceeded' });
    }
    expect(
      h.refused(importOf({ brokers: [importedBroker('b1', { downSinceMs: 2 ** 53 - 1 })] })[0]),
    ).toMatchObject({
      code: 'limit_exceeded',
      message: expect.stringContaining('downSinceMs'),
    });
  });

  it('is refused in a placement', () => {
    const h = new Harness();
    h.register('b1');
    h.create('s', { replicationFactor: 1 });
    const next = {
      leader: 'b1',
      replicas: ['b1'],
      inSync: ['b1'],
      state: 'assigning' as const,
      failedMoves: MAX_COUNTER + 1,
      move: null,
    };
    expect(h.refused({ type: 'placement', rows: [h.row({ next })] }).message).toContain('failedMoves');
  });

  it('does not occur when a file has the highest numbers: its counters start again at 1', () => {
    const h = new Harness();
    for (const command of importOf(fileOf(MAX_COUNTER), { policy: DEFAULT_POLICY })) h.ok(command);
    expect(h.assignment()).toMatchObject({ generation: 1, epoch: 1 });
  });
});
