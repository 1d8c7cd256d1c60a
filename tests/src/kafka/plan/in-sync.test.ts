import { expect, it } from 'vitest';
import { nameOf } from '../../../../src/kafka/index.ts';
import { readPlanJson } from '../../../../src/kafka/output/plan-file.ts';
import { describeText } from '../support/clusters.ts';
import { Dice } from '../support/dice.ts';
import { on, planOf } from '../support/plans.ts';

it.each(Array.from({ length: 40 }, (_, seed) => seed))(
  'a lower factor keeps a lagging replica only if too few are in sync (seed %i)',
  (seed) => {
    const dice = new Dice(seed);
    const partitions = Array.from({ length: 12 }, (_, partition) => {
      const replicas = dice.drawn([1, 2, 3, 4], 3);
      const isr = dice.drawn(replicas, 1 + dice.below(3));
      return { topic: 't', partition, replicas, isr, leader: isr[0]! };
    });
    const listing = describeText(partitions).replace('Configs: ', 'Configs: min.insync.replicas=2');
    const { files, summary } = planOf(listing, {
      ...on(seed % 2 === 0 ? '----' : 'abab'),
      replicationFactor: 2,
    });
    const moves = readPlanJson(files.get('plan.json')!, 'plan.json').steps.flatMap((step) => step.moves);
    const weakened = moves.filter(({ partition, from, to }) => {
      const { isr } = partitions[partition]!;
      return to.filter((id) => isr.includes(id) || !from.includes(id)).length < Math.min(2, isr.length);
    });
    expect([moves.length, weakened, summary.notes.filter(({ code }) => code === 'below_min_isr')]).toEqual([
      12,
      [],
      [],
    ]);
  },
);

it('a plan names each partition that would fall below min.insync.replicas', () => {
  const partitions = Array.from({ length: 8 }, (_, partition) => ({
    topic: 't',
    partition,
    replicas: [1, 2, 3],
    isr: [1, 3],
    leader: 1,
  }));
  const listing = describeText(partitions).replace('Configs: ', 'Configs: min.insync.replicas=2');
  const { summary } = planOf(listing, { ...on('---'), remove: [3], replicationFactor: 2 });
  expect(summary.notes.find(({ code }) => code === 'below_min_isr')?.detail).toContain(
    partitions.map(nameOf).join(', '),
  );
});
