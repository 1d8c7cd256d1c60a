import { describe, expect, it } from 'vitest';
import { MAX_BROKERS, MAX_KEPT_COUNTER } from '../../../src/command/index.ts';
import { decodeSnapshot } from '../../../src/state/index.ts';
import { assignment, decided, importedBroker, layoutHeader, replicated } from '../../support/rows.ts';
import { Harness, importOf } from './harness.ts';
import type { Resource } from '../../../placement/index.ts';
import { aimAt, cancelled } from '../../placement/support/scene.ts';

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

describe('an import', () => {
  it('is refused while a resource is protected, and can be committed afterwards, once', () => {
    const h = inUse();
    const protect = (is: boolean) =>
      h.ok({ type: 'alterResource', kind: 'stream', name: 's', expectedRevision: null, protected: is });
    protect(true);
    expect(refusal(h, {}, { overwrite: true }).message).toContain('stream:s is protected');
    protect(false);
    const [, commit] = importOf({}, { overwrite: true });
    h.ok(commit);
    expect([h.state.stagedImports, h.refused(commit).code]).toEqual([[], 'not_found']);
  });

  it('that keeps records sends their rows again without aims, and deletes resources without records', () => {
    const h = inUse();
    h.create('empty');
    h.ok({
      type: 'layout',
      part: 0,
      aims: [{ shard: 'stream:s/0', ...aimAt(['b2', 'b1']) }],
      last: { header: layoutHeader(), answers: 0 },
    });
    for (const command of importOf({ resources: [replicated('s', 2)] }, KEEP)) h.ok(command);
    expect([h.assignment().revision, h.assignment().aim]).toEqual([h.state.appliedIndex, undefined]);
    expect([...h.state.resources.keys()]).toEqual(['stream:s']);
  });

  it('keeps the records of a shard of which only one broker has registered', () => {
    const h = new Harness();
    const rows = {
      brokers: [importedBroker('b1'), importedBroker('b2')],
      resources: [replicated('s')],
      assignments: [assignment('stream:s/0', ['b1', 'b2'])],
    };
    for (const command of importOf(rows)) h.ok(command);
    h.register('b2', { storeId: null });
    expect(refusal(h, {}, KEEP).message).toContain('would delete records');
  });

  it('that discards records makes each resource a new one, and ends all pauses', () => {
    const h = inUse();
    h.ok({ type: 'setPause', scope: 'resource', name: 'stream:s', forMs: 9, reason: '' });
    for (const command of importOf({ resources: [replicated('s', 2)] }, { overwrite: true })) h.ok(command);
    expect([created(h), h.state.stops, h.state.assignments.size]).toEqual([h.state.appliedIndex, [], 0]);
  });

  it('that keeps records ends the pauses of what it keeps', () => {
    const h = inUse();
    h.ok({ type: 'setPause', scope: 'broker', name: 'b1', forMs: 9, reason: '' });
    for (const command of importOf({ resources: [replicated('s', 2)] }, KEEP)) h.ok(command);
    expect(h.state.stops).toEqual([]);
  });

  it('starts the settle window at the earliest registration of its file, or not at all without brokers', () => {
    const h = new Harness();
    h.timeMs = 100;
    for (const command of importOf({})) h.ok(command);
    expect(h.state.firstRegisteredAtMs).toBeNull();
    const brokers = [30, 20, 40].map((registeredAtMs) =>
      importedBroker(`b${registeredAtMs}`, { registeredAtMs }),
    );
    for (const command of importOf({ brokers }, { timeMs: 50 })) h.ok(command);
    expect(h.state.firstRegisteredAtMs).toBe(70);
  });

  it('takes its shards as served, and keeps counters up to their limit', () => {
    const h = new Harness();
    const assignments = [assignment('stream:s/0', ['b1'], { generation: MAX_KEPT_COUNTER })];
    for (const command of importOf(
      { brokers: [importedBroker('b1')], resources: [replicated('s')], assignments },
      RECOVER,
    ))
      h.ok(command);
    expect(h.assignment()).toMatchObject({
      served: 'leader',
      drained: false,
      generation: MAX_KEPT_COUNTER + 1,
    });
    expect(h.state.origin).toEqual({ recovers: 5 });
  });

  it('never lowers the floor below which resources were created', () => {
    const h = new Harness();
    for (const createdRevision of [90, 40])
      for (const command of importOf(
        { resources: [{ ...replicated('s'), createdRevision } as Resource] },
        { overwrite: true },
      ))
        h.ok(command);
    expect(h.state.origin.createdFloor).toBe(90);
  });
});

it('an imported cancellation gets no end', () => {
  const h = new Harness();
  h.timeMs = 9;
  for (const command of importOf({}, { stops: [cancelled('all')] })) h.ok(command);
  expect(h.state.stops).toEqual([cancelled('all')]);
});
