import { describe, expect, it } from 'vitest';
import {
  MAX_FAILURES,
  type PassResult,
  type ClusterFile,
  withFailure,
} from '../../../placement/model/index.ts';
import { planFile, Planner } from '../../../placement/index.ts';
import { WhatIfCluster } from '../../../placement/what-if/index.ts';
import { assignment, broker, clusterOf, resource } from '../support/rows.ts';

const BAD = 'b2';
const HOUR_MS = 3_600_000;

/** A cluster in which no copy on `b2` ever comes into sync, although `b2` sends heartbeats. */
class WithBadBroker {
  readonly cluster: WhatIfCluster;
  /** Moves to the bad broker, by shard. */
  readonly tries = new Map<string, number>();
  last: PassResult | null = null;

  constructor(file: ClusterFile) {
    this.cluster = new WhatIfCluster(file);
  }

  /** Runs passes until nothing is due before `untilMs`. */
  run(untilMs: number): void {
    const planner = new Planner(this.cluster);
    for (let passes = 0; passes < 2_000; passes++) {
      this.cluster.beginPass();
      this.last = planner.pass(this.cluster.nowMs, this.cluster.reports());
      if (this.last.decided !== null) this.cluster.adopt(this.last.decided);
      for (const step of this.last.steps) {
        this.cluster.carryOut(step);
        const { move } = step.next;
        if (move?.to !== BAD) continue;
        this.cluster.arriveAt(step.shard, BAD, Infinity);
        if (step.step === 'stage' || step.step === 'join') this.#count(step.shard);
      }
      if (this.last.steps.length > 0) continue;
      const dueMs = this.last.nextDeadlineMs ?? Infinity;
      const comes = [...this.cluster.assignments.values()].some(
        ({ move }) => move !== null && move.to !== BAD,
      );
      if (comes) continue;
      if (dueMs > untilMs) return;
      this.cluster.nowMs = dueMs;
    }
    throw new Error('the cluster never converged');
  }

  get mostTries(): number {
    return Math.max(0, ...this.tries.values());
  }

  holders(): Set<string> {
    return new Set([...this.cluster.assignments.values()].flatMap(({ replicas }) => replicas));
  }

  #count(shard: string): void {
    this.tries.set(shard, (this.tries.get(shard) ?? 0) + 1);
  }
}

const shards = (count: number, replicas: readonly string[]) =>
  Array.from({ length: count }, (_, n) => assignment(`stream:s/${n}`, replicas));

describe('a shard whose move to one broker failed', () => {
  it('leaves a draining leader for another broker after the second failure at the latest', () => {
    for (const count of [1, 2, 7]) {
      const brokers = [
        broker('b1', { lifecycle: 'draining', drain: true }),
        ...['b2', 'b3', 'b4'].map((id) => broker(id)),
      ];
      const w = new WithBadBroker(
        clusterOf({ brokers, resources: [resource('s', count)], assignments: shards(count, ['b1']) }),
      );
      w.run(HOUR_MS / 2);
      expect(w.mostTries).toBeLessThanOrEqual(2);
      expect([...w.holders()].sort()).not.toContain('b1');
      expect(w.holders()).not.toContain(BAD);
    }
  });

  it('has its lost copy restored on another broker', () => {
    const brokers = [
      ...['b1', 'b2', 'b3', 'b4'].map((id) => broker(id)),
      broker('b5', { lifecycle: 'left', downSinceMs: 0 }),
    ];
    const file = clusterOf({
      brokers,
      resources: [resource('s', 5, { replicationFactor: 2 })],
      assignments: shards(5, ['b1', 'b5']),
      policy: { moveStallMs: 1_000 },
    });
    const w = new WithBadBroker(file);
    w.run(60_000);
    expect(w.holders()).not.toContain('b5');
    for (const { inSync } of w.cluster.assignments.values()) expect(inSync.length).toBeGreaterThanOrEqual(2);
    expect(w.mostTries).toBeLessThanOrEqual(2);
  });

  it('waits after two attempts if there is no other broker, until an hour has passed or the broker registers again', () => {
    const brokers = [broker('b1', { lifecycle: 'draining', drain: true }), broker(BAD)];
    const w = new WithBadBroker(
      clusterOf({ brokers, resources: [resource('s', 1)], assignments: shards(1, ['b1']) }),
    );
    w.run(HOUR_MS - 1);
    expect(w.mostTries).toBe(2);
    expect(w.last?.findings.waiting).toMatchObject([{ shard: 'stream:s/0', reason: 'destination_failed' }]);
    w.run(2 * HOUR_MS);
    expect(w.mostTries).toBe(4);
    w.cluster.putBroker(broker(BAD, { incarnation: 2, registeredAtMs: w.cluster.nowMs + 1 }));
    w.cluster.nowMs += 1;
    w.run(w.cluster.nowMs + 1_000_000);
    expect(w.mostTries).toBe(6);
  });

  it('tries each destination at most twice an hour while it is balanced', () => {
    const brokers = ['b1', BAD, 'b3'].map((id) => broker(id));
    const file = clusterOf({
      brokers,
      resources: [resource('s', 6, { replicationFactor: 2 })],
      assignments: shards(6, ['b1', 'b3']),
      policy: { moveStallMs: 1_000, maxConcurrentMoves: 2 },
    });
    const w = new WithBadBroker(file);
    w.run(HOUR_MS - 1);
    expect(w.mostTries).toBe(2);
  });

  it('forgets the failure once a move to that broker has finished', () => {
    const brokers = [broker('b1', { lifecycle: 'draining', drain: true }), broker('b3')];
    const failures = [{ to: 'b3', times: 1, atMs: 0 }];
    const [row = assignment('stream:s/0', ['b1'])] = shards(1, ['b1']);
    const w = new WithBadBroker(
      clusterOf({
        brokers,
        resources: [resource('s', 1)],
        assignments: [{ ...row, failedMoves: 1, failures }],
      }),
    );
    w.run(HOUR_MS / 2);
    expect(w.cluster.assignments.get('stream:s/0')).toMatchObject({ leader: 'b3', failedMoves: 0 });
    expect(w.cluster.assignments.get('stream:s/0')).not.toHaveProperty('failures');
  });
});

describe('a broker at which three shards failed', () => {
  /** The brokers that get copies while d drains, after moves of three shards of a have failed at these. */
  function takers(...failedAt: string[]): Set<string | null> {
    const failures = failedAt.map((to) => ({ to, times: 2, atMs: 0 }));
    const file = clusterOf({
      brokers: [
        ...['a', 'b', 'c'].map((id) => broker(id)),
        broker('d', { lifecycle: 'draining', drain: true }),
      ],
      resources: [resource('s', 9)],
      assignments: shards(9, ['d']).map((row, n) =>
        n < 3 ? assignment(row.shard, ['a'], { failures }) : row,
      ),
    });
    return new Set(planFile(file).moves.map(({ to }) => to));
  }

  it('gets no copies', () => expect(takers('b')).not.toContain('b'));

  it('still gets copies if their leader fails elsewhere too', () => {
    expect(takers('b', 'c')).toEqual(new Set(['b', 'c']));
  });
});

describe('the failures of a row', () => {
  it('are counted by destination; a fifth destination replaces the oldest', () => {
    const ids = ['a', 'b', 'c', 'd', 'a', 'e'];
    const failures = ids.reduce((list, id, n) => withFailure(list, id, n), withFailure([], 'z', 0));
    expect(failures).toHaveLength(MAX_FAILURES);
    expect(failures).toEqual([
      { to: 'c', times: 1, atMs: 2 },
      { to: 'd', times: 1, atMs: 3 },
      { to: 'a', times: 2, atMs: 4 },
      { to: 'e', times: 1, atMs: 5 },
    ]);
  });
});
