import { describe, expect, it } from 'vitest';
import { MAX_BROKERS, MAX_KEPT_COUNTER } from '../../../src/command/index.ts';
import { decodeSnapshot } from '../../../src/state/index.ts';
import { assignment, decided, importedBroker, replicated } from '../../support/rows.ts';
import { Harness, importOf } from './harness.ts';

const KEEP = { overwrite: true, keepsRecords: true };
const RECOVER = { ...KEEP, recovers: 5 };
const created = (h: Harness) => h.state.resources.get('stream:s')!.createdRevision;

function inUse(): Harness {
  const h = new Harness();
  for (const id of ['b1', 'b2']) h.register(id);
  h.create('s', { shards: 2 });
  h.place({ next: decided(['b1', 'b2']) });
  return h;
}

function refusal(h: Harness, ...what: Parameters<typeof importOf>) {
  const [part, commit] = importOf(...what);
  h.ok(part);
  return h.refused(commit);
}

describe('an import over a cluster with records', () => {
  it('takes the settings and the new rows of the file, and leaves the others', () => {
    const h = inUse();
    const facts = () => [{ ...h.assignment(), revision: 0 }, h.broker('b1'), h.broker('b2'), created(h)];
    const before = facts();
    const rows = {
      brokers: [importedBroker('b1'), importedBroker('b3')],
      resources: [replicated('s', 3, { minInSync: 2 }), replicated('t')],
      assignments: [assignment('stream:s/0', ['b3']), assignment('stream:t/0', ['b3'])],
    };
    for (const command of importOf(rows, KEEP)) h.ok(command);
    expect(facts()).toEqual(before);
    expect(h.state.resources.get('stream:s')).toMatchObject({ shards: 3, minInSync: 2 });
    expect(h.assignment('stream:t/0').leader).toBe('b3');
  });

  it.each([{ name: 't' }, { shards: 1 }, { id: 'stream:t' }, { durable: false }])(
    'is refused for %o',
    (change) => {
      const resources = [{ ...replicated('s', 2), ...change }];
      expect(refusal(inUse(), { resources }, KEEP).message).toContain('would delete records of stream:s');
    },
  );

  it('counts the brokers that stay towards their limit', () => {
    const brokers = Array.from({ length: MAX_BROKERS - 1 }, (_, n) => importedBroker(`x${n}`));
    expect(refusal(inUse(), { brokers, resources: [replicated('s', 2)] }, KEEP).code).toBe('limit_exceeded');
  });
});

describe('an import that recovers a lost cluster', () => {
  const rows = ({ generation = 900, createdRevision = 40 } = {}) => ({
    brokers: ['b1', 'b2'].map((id) => ({ ...importedBroker(id), storeId: id, starts: 3 })),
    resources: [{ ...replicated('s', 2), createdRevision }],
    assignments: [assignment('stream:s/0', ['b1', 'b2'], { generation, epoch: generation })],
  });
  function recovered(h = new Harness()): Harness {
    for (const command of importOf(rows(), RECOVER)) {
      h.ok(command);
      expect(decodeSnapshot(h.machine.snapshot()).stateHash).toBe(h.state.stateHash);
    }
    return h;
  }

  it('keeps the creation of a resource, and numbers later ones above it', () => {
    const h = recovered();
    expect(created(h)).toBe(40);
    h.ok({ type: 'deleteResource', kind: 'stream', name: 's', expectedRevision: null });
    h.create('s');
    expect(created(h)).toBeGreaterThan(40);
  });

  it('starts above the epochs of the records, also after a plain import', () => {
    const h = new Harness();
    const plain = { ...rows({ generation: 1 }), brokers: [importedBroker('b1'), importedBroker('b2')] };
    for (const command of importOf(plain)) h.ok(command);
    expect(recovered(h).assignment().epoch).toBeGreaterThan(900);
  });

  it.each([
    { storeId: 'empty', starts: 4 },
    { storeId: 'b2', starts: 3 },
  ])('trusts only the reported store, not %o', (store) => {
    const h = recovered();
    h.register('b1', { storeId: 'b1', starts: 4 });
    h.register('b2', store);
    expect(h.assignment().inSync).toEqual(['b1']);
  });

  it('is refused by a cluster with records, and beyond the limit of counters', () => {
    for (const h of [inUse(), recovered()]) expect(refusal(h, rows(), RECOVER).code).toBe('refused');
    const [h, high] = [new Harness(), MAX_KEPT_COUNTER + 1];
    expect(refusal(h, rows({ generation: high }), RECOVER).code).toBe('limit_exceeded');
    expect(h.refused(importOf(rows({ createdRevision: high }))[0]).code).toBe('limit_exceeded');
  });
});
