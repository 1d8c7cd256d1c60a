import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { abbreviate, labelsOf } from '../../console/src/heat/labels.ts';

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
    ['b1', 'kafka-broker-1…', 'kafka-broker-2…'],
  ],
  [
    'a number in the middle keeps its word',
    ['kafka-0.kafka-headless.prod.svc', 'kafka-3.kafka-headless.prod.svc'],
    ['kafka-0.kafka…svc', 'kafka-3.kafka…svc'],
  ],
  ['a single id keeps both ends', ['kafka-broker-eu-west-1a-01'], ['kafka-br…st-1a-01']],
])('%s', (_, ids, labels) => {
  expect(labelsOf(ids)).toEqual(labels);
});

it('names that differ only in the middle keep that part', () => {
  const names = ['payments', 'refunds'].map((word) => `com.example.shop.${word}.events.settled.v11`);
  expect(abbreviate([...names, 'audit'], 24)).toEqual([
    'com…shop.payments…v11',
    'com…shop.refunds…v11',
    'audit',
  ]);
});

it('different ids get different labels', async () => {
  const id = fc.array(fc.constantFrom('kafka-broker', '-', '.', 'a', '1'), { minLength: 1 });
  const ids = fc.uniqueArray(id.map((words) => words.join('')));
  await fc.assert(
    fc.property(ids, (all) => new Set(labelsOf(all)).size === all.length),
    { seed: 1 },
  );
});
