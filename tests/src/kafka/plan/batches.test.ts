import { expect, it } from 'vitest';
import { resolveBrokers } from '../../../../src/kafka/brokers.ts';
import { divideIntoBatches } from '../../../../src/kafka/plan/batches.ts';

const [A, B, C, D] = [1_500_000_001, 1_500_000_002, 1_500_000_003, 1_500_000_004];

it.each([
  ['a move', [A, B, C], [A, B, D]],
  ['a higher factor', [A], [A, B, C]],
  ['a lower factor', [A, B, C], [A]],
])(
  'the throttled replicas of two batches fit into one setting, for %s and its rollback',
  (_, replicas, to) => {
    const brokers = resolveBrokers({ topics: [], liveBrokers: [A, B, C, D], notes: [] }, {});
    const changes = Array.from({ length: 1_000 }, (_each, partition) => ({
      partition: { topic: 't', partition, replicas, state: null },
      to,
    }));
    const batches = divideIntoBatches(changes, brokers, { maxMovesPerBroker: 1_000 });
    const lengths = batches.flatMap((batch) =>
      [replicas, to].map(
        (ids) =>
          batch.changes.flatMap(({ partition }) => ids.map((id) => `${partition.partition}:${id}`)).join()
            .length,
      ),
    );
    expect(Math.max(...lengths)).toBeLessThan(32_767 / 2);
    expect(batches).toHaveLength(3);
    expect(batches.flatMap((batch) => batch.changes)).toEqual(changes);
  },
);
