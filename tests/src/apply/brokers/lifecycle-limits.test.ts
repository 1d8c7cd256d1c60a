import { beforeEach, describe, expect, it } from 'vitest';
import { MAX_COUNTER } from '../../../../placement/model/index.ts';
import { registerBroker } from '../../../../src/apply/brokers/lifecycle.ts';
import { MAX_BROKERS } from '../../../../src/command/index.ts';
import { ClusterState } from '../../../../src/state/index.ts';
import { drained } from '../../../support/drained.ts';
import { importedBroker, registration } from '../../../support/rows.ts';
import { type Harness, importOf, serving } from '../harness.ts';

let h: Harness;

beforeEach(() => {
  h = serving(1_000);
});

it('a cluster with the most brokers refuses a new one, but not one that returns', () => {
  const state = new ClusterState();
  for (let n = 1; n < MAX_BROKERS; n++) state.loadBroker({ ...h.broker('b3'), id: `x${n}` });
  const register = (id: string) =>
    drained(registerBroker(state, { type: 'registerBroker', broker: registration(id) })).ok;
  expect(['last', 'more', 'last'].map(register)).toEqual([true, false, true]);
});

it('a broker registers up to the highest incarnation', () => {
  const state = new ClusterState();
  state.loadBroker({ ...h.broker('b3'), incarnation: MAX_COUNTER - 1 });
  const register = () =>
    drained(registerBroker(state, { type: 'registerBroker', broker: registration('b3') })).ok;
  expect([register(), register()]).toEqual([true, false]);
});

describe('in a full state', () => {
  const fill = () => Object.assign(h.stamp, { maxStateBytes: 1 });
  const refusal = /limit_exceeded/;

  it.each([
    { labels: { a: '1' } },
    { zone: 'east' },
    { addresses: { client: 'longer:9000' } },
    { storeId: 'a-longer-id' },
  ])('a broker cannot register with more in %j', (more) => {
    fill();
    expect(() => h.register('b3', more)).toThrow(refusal);
  });

  it('no new broker registers and no override grows, but modes and stops can be set', () => {
    fill();
    expect(() => h.register('b4')).toThrow(refusal);
    expect(h.refused({ type: 'overrideBroker', broker: 'b3', change: { zone: 'east' } }).code).toMatch(
      refusal,
    );
    h.ok({ type: 'setMode', broker: 'b3', mode: 'cordon', forMs: 1, reason: 'full' });
    h.ok({ type: 'cancelMoves', scope: 'broker', name: 'b3' });
  });

  it('a broker registers again whose labels are overridden, that had no store id, or that was imported', () => {
    for (const command of importOf({ brokers: [importedBroker('b4')] }, { overwrite: true })) h.ok(command);
    h.register('b2', { storeId: null });
    h.register('b3', { labels: { rack: '1' } });
    h.ok({ type: 'overrideBroker', broker: 'b3', change: { labels: { rack: null } } });
    fill();
    const again = [
      h.register('b2'),
      h.register('b3', { labels: { rack: '1' } }),
      h.register('b4', { labels: { a: 'x'.repeat(300) } }),
    ];
    expect(again.map(({ lifecycle }) => lifecycle)).toEqual(['live', 'live', 'live']);
  });
});
