import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { LabelIndex, mayHold } from '../../../../placement/model/index.ts';

const labels = fc.dictionary(
  fc.constantFrom('disk', 'tier', 'evenkeel/worker/stream:jobs'),
  fc.constantFrom('1', '2'),
);
const broker = fc.record({ zone: fc.constantFrom('a', 'b', null), labels }, { requiredKeys: ['zone'] });
const constraints = fc.record(
  { brokers: labels, notBrokers: labels, zones: fc.constant(['a']) },
  { requiredKeys: [] },
);

it('finds the brokers that a pass over all of them finds, in the same order', async () => {
  await fc.assert(
    fc.property(fc.array(broker), fc.option(constraints), (rows, rules) => {
      const brokers = rows.map((row, b) => ({ id: `b${b}`, ...row }));
      const resource = { constraints: rules };
      expect(new LabelIndex(brokers).fitting(resource)).toEqual(brokers.filter((b) => mayHold(b, resource)));
    }),
  );
});
