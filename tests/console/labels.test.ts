import fc from 'fast-check';
import { expect, it } from 'vitest';
import { labelsOf } from '../../console/src/heat/labels.ts';

it.each([
  ['short ids stay whole', ['broker-1', 'broker-2'], ['broker-1', 'broker-2']],
  [
    'a common beginning goes',
    ['kafka-broker-eu-west-1a-01', 'kafka-broker-eu-west-1a-02', 'kafka-broker-eu-west-1b-01'],
    ['…1a-01', '…1a-02', '…1b-01'],
  ],
  ['a common end goes', ['b1.kafka.eu.internal', 'b2.kafka.eu.internal'], ['b1…', 'b2…']],
  [
    'ids with nothing in common lose their middle',
    ['b1', 'kafka-broker-eu-west-1a-01', 'kafka-broker-eu-west-1a-02'],
    ['b1', 'kafka-br…st-1a-01', 'kafka-br…st-1a-02'],
  ],
  [
    'the middle stays if it is the only difference',
    ['b1', 'kafka-broker-1.eu.internal', 'kafka-broker-2.eu.internal'],
    ['b1', 'kafka-broker-1.eu.internal', 'kafka-broker-2.eu.internal'],
  ],
  ['a single id keeps both ends', ['kafka-broker-eu-west-1a-01'], ['kafka-br…st-1a-01']],
])('%s', (_, ids, labels) => {
  expect(labelsOf(ids)).toEqual(labels);
});

it('different ids get different labels', () => {
  const id = fc.array(fc.constantFrom('kafka-broker', '-', '.', 'a', '1'), { minLength: 1 });
  const ids = fc.uniqueArray(id.map((words) => words.join('')));
  fc.assert(
    fc.property(ids, (all) => new Set(labelsOf(all)).size === all.length),
    { seed: 1 },
  );
});
