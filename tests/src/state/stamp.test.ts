import { describe, expect, it } from 'vitest';
import { EARLIER, LATEST } from '../../../src/state/tables/history.ts';
import { STAMP_PATTERN } from '../../../src/protocol/index.ts';
import { ClusterState, discontinuity, positionAt } from '../../../src/state/index.ts';

/** A cluster with one event in each revision, at these wall times. Negative: an election. */
function cluster(times: readonly number[], lineage = 7) {
  const { history } = new ClusterState();
  for (const [i, time] of times.entries()) {
    history.add({
      id: i + 1,
      revision: i + 1,
      timeMs: 0,
      wallMs: Math.abs(time),
      event: time < 0 ? 'leader_elected' : 'in_sync',
      by: null,
      brokers: [],
      resource: null,
      shards: [],
      detail: [],
      because: [],
    });
  }
  return { revision: times.length, origin: { lineage }, history };
}

const later = (count: number, sign = 1): number[] =>
  Array.from({ length: count }, (_, i) => sign * (100 + i));

describe('the position of a client', () => {
  const seen = positionAt(cluster([-1, 2, 3, 4]), 4);

  it('has a stamp that a node accepts', () => {
    expect(seen.stamp).toMatch(STAMP_PATTERN);
  });

  it.each([
    ['is at that revision', []],
    ['has gone on', [5, -6, 7]],
    ['has forgotten its minor events', later(LATEST.rows)],
    ['has forgotten all its events', later(LATEST.rows + EARLIER.rows, -1)],
  ])('is part of the history of its cluster, which %s', (_, more) => {
    expect(discontinuity(cluster([-1, 2, 3, 4, ...more]), seen)).toBeNull();
  });

  it.each([
    ['is behind', () => cluster([-1, 2, 3]), 'but this cluster is at revision 3'],
    ['has passed it again', () => cluster([-1, 2, -50, 51, 52]), 'not the one'],
    ['differs only in a minor event', () => cluster([-1, 2, 3, 50, -51]), 'not the one'],
    ['has passed it long ago', () => cluster([-1, 2, -50, ...later(LATEST.rows + 5)]), 'not the one'],
    ['has another lineage', () => cluster([-1, 2, 3, 4], 8), 'not the one'],
  ])('is not part of the history of a cluster that %s', (_, make, why) => {
    expect(discontinuity(make(), seen)).toContain(why);
  });
});
