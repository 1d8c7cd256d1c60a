import { describe, expect, it } from 'vitest';
import {
  shapeProblem,
  type Assignment,
  type ClusterFile,
  type PlacementSnapshot,
} from '../../../placement/model/index.ts';
import { simulate, type Phase } from '../../../placement/index.ts';
import { plan } from '../../../placement/plan/index.ts';
import { staged } from '../../support/rows.ts';
import { assignment, broker, brokers, clusterOf, NO_REPORTS, resource, snapshot } from '../support/rows.ts';

/**
 * `kv` is ephemeral, so its shards move at once, as many in a pass as there are slots. A copy of `log` takes
 * some of b2's capacity. If b1 is draining, b3 leads `log` and is full.
 */
function cluster(maxShards: number, drains = false): ClusterFile {
  const kv = (number: number): Assignment => assignment(`cache:kv/${number}`, ['b1']);
  return clusterOf({
    brokers: drains
      ? [
          broker('b1', { lifecycle: 'draining', drain: true }),
          broker('b2', { maxShards }),
          broker('b3', { maxShards: 1 }),
        ]
      : [broker('b1'), broker('b2', { maxShards })],
    resources: [
      resource('kv', 4, { kind: 'cache', durable: false }),
      resource('log', 1, { replicationFactor: 2 }),
    ],
    assignments: [kv(0), kv(1), kv(2), kv(3), assignment('stream:log/0', [drains ? 'b3' : 'b1', 'b2'])],
    policy: { maxConcurrentHandovers: 4 },
  });
}

/** The destinations of the `kv` moves that one pass stages. */
function destinations(file: ClusterFile): (string | null)[] {
  const { version: _version, ...rows } = file;
  const { steps } = plan(snapshot(rows), NO_REPORTS);
  return steps
    .filter(({ step, shard }) => step === 'stage' && shard.startsWith('cache:'))
    .map(({ to }) => to);
}

/** Throws if a step would exceed a cap: the simulated cluster refuses it, as a real one does. */
function settled(file: ClusterFile): Phase {
  const phase = simulate(file, { events: [], maxPasses: 200 }).phases[0];
  if (phase?.settled !== true) throw new Error('not converged');
  return phase;
}

describe('an ephemeral shard moves only to free capacity, although it copies nothing', () => {
  it.each<[string, number, boolean, number]>([
    ['balancing needs two places and one is free', 2, false, 1],
    ['balancing needs two places and none is free', 1, false, 0],
    ['balancing needs two places and both are free', 3, false, 2],
    ['a drain needs four places and two are free', 3, true, 2],
    ['a drain needs four places and none is free', 1, true, 0],
  ])('%s', (_what, maxShards, drains, moves) => {
    const file = cluster(maxShards, drains);
    expect(destinations(file)).toEqual(Array.from({ length: moves }, () => 'b2'));
    const { cluster: end } = settled(file);
    expect(end.assignments.filter(({ replicas }) => replicas.includes('b2'))).toHaveLength(moves + 1);
  });

  it('explains that there is no log to copy', () => {
    const { version: _version, ...rows } = cluster(3);
    const [step] = plan(snapshot(rows), NO_REPORTS).steps;
    expect(step?.copies).toBe(false);
    expect(step?.why.detail).toContain('there is no log to copy');
  });
});

/** `kv/0` lost its leader b1 while its copy on b2 moves to b3. The other shards of `kv` are on `leaders`. */
function leaderless(leaders: readonly string[]): PlacementSnapshot {
  const move = staged({ role: 'follower', step: 'joining', from: 'b2', to: 'b3', drops: 'b2' });
  return snapshot({
    brokers: [broker('b1', { lifecycle: 'down', downSinceMs: 0 }), ...brokers('b2', 'b3', 'b4')],
    resources: [resource('kv', 3, { kind: 'cache', durable: false, replicationFactor: 2 })],
    assignments: [
      assignment('cache:kv/0', ['b1', 'b2', 'b3'], { move }),
      ...leaders.map((id, i) => assignment(`cache:kv/${i + 1}`, [id, 'b2'].slice(0, id === 'b2' ? 1 : 2))),
    ],
  });
}

describe('when an ephemeral shard that moves a copy gets another leader, the move', () => {
  it.each<[string, string, readonly string[], boolean]>([
    ['ends if its destination leads now', 'b3', ['b2', 'b4'], false],
    ['ends if the copy that it removes leads now', 'b2', ['b3', 'b4'], false],
    ['goes on if another broker leads now', 'b4', ['b2', 'b3'], true],
  ])('%s', (_, leader, leaders, goesOn) => {
    const step = plan(leaderless(leaders), NO_REPORTS).steps.find(({ shard }) => shard === 'cache:kv/0');
    expect(step).toMatchObject({ step: 'promote', to: leader });
    expect(step?.next.move !== null).toBe(goesOn);
    expect(shapeProblem(step!.next)).toBeNull();
  });
});
