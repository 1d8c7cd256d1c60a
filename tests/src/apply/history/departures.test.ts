import { expect, it } from 'vitest';
import type { Broker } from '../../../../placement/index.ts';
import { departureFact } from '../../../../src/apply/history/brokers.ts';
import { broker } from '../../../support/rows.ts';

it.each<[Partial<Broker>, Partial<Broker>, RegExp]>([
  [{}, { shutdown: 'stopping' }, /broker_stopping/],
  [{ shutdown: 'stopping' }, { lifecycle: 'down', shutdown: 'stopped' }, /broker_stopped/],
  [{ shutdown: 'stopping' }, {}, /notStopped/],
  [{ shutdown: 'stopping' }, { lifecycle: 'down' }, /^null$/],
  [{ shutdown: 'stopping' }, { lifecycle: 'left', shutdown: 'stopped' }, /^null$/],
  [{}, { lifecycle: 'left', evicted: 'unresponsive' }, /broker_evicted.*unresponsive/],
  [{ lifecycle: 'left', evicted: 'operator' }, { lifecycle: 'left' }, /broker_readmitted/],
  [{ disk: 'slow' }, {}, /"disk","slow","ok"/],
])('a change from %o to %o is recorded as %s', (before, after, fact) => {
  expect(JSON.stringify(departureFact(broker('b1', before), broker('b1', after)))).toMatch(fact);
});

it("the history does not call an operator's eviction unresponsive, nor tell twice that a broker stops", () => {
  expect(departureFact(broker('b1'), broker('b1', { evicted: 'operator' }))).not.toHaveProperty('because');
  const stopping = broker('b1', { shutdown: 'stopping' });
  expect(departureFact(stopping, stopping)).toBeNull();
});
