import { expect, it } from 'vitest';
import type { Broker } from '../../../../placement/index.ts';
import { brokerFacts } from '../../../../src/apply/history/brokers.ts';
import { broker } from '../../../support/rows.ts';

type Fields = Partial<Broker> & { imported?: boolean; storeId?: string | null };

it.each<[Fields, Fields, string]>([
  [{}, { lifecycle: 'left' }, 'broker_left incarnation'],
  [{ lifecycle: 'draining', drain: true }, {}, 'broker_undrained'],
  [{ storeId: null, imported: true }, { incarnation: 2, storeId: 'a' }, 'broker_registered incarnation'],
  [
    { storeId: null, imported: false },
    { incarnation: 2, storeId: null },
    'broker_registered emptyIncarnation',
  ],
  [{ cordon: { untilMs: 5, reason: '' } }, { cordon: { untilMs: 9, reason: '' } }, 'cordon_began lasts'],
  [{ cordon: { untilMs: 5, reason: '' } }, { cordon: { untilMs: 5, reason: '' } }, ''],
  [{}, { lifecycle: 'left', evicted: 'operator' }, 'broker_evicted incarnation'],
])('the history tells a change of a broker from %j to %j as "%s"', (before, after, text) => {
  const facts = [...brokerFacts(broker('b1', before), broker('b1', after), 0)];
  expect(facts.map(({ event, detail }) => `${event} ${detail?.[0] ?? ''}`.trim()).join()).toBe(text);
});
