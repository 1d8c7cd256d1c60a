import { describe, expect, it } from 'vitest';
import type { AssignmentRow } from '../../../src/state/index.ts';
import { assignmentRow } from '../../support/rows.ts';
import { CopyChecks, type RunningBroker } from '../../../sim/checks/copies.ts';
import { RecordChecks } from '../../../sim/checks/records.ts';

const SHARD = 'stream:s/0';
const row = (generation: number, inSync: readonly string[]): AssignmentRow =>
  assignmentRow(SHARD, ['b1', 'b2'], { inSync, generation });

/** Brokers with these numbers of records. */
function world(ends: Record<string, number>) {
  const records = new RecordChecks();
  const serving: Record<string, string[]> = { b1: [], b2: [] };
  const registered = new Set(Object.keys(ends));
  const brokers = new Map<string, RunningBroker>(
    Object.keys(ends).map((id) => [
      id,
      {
        description: id,
        get isRegistered() {
          return registered.has(id);
        },
        get serving() {
          return serving[id] ?? [];
        },
        endOf: () => ends[id] ?? 0,
        close: async () => {},
      },
    ]),
  );
  return { records, serving, registered, ends, brokers, checks: new CopyChecks(records, () => brokers) };
}

describe('CopyChecks', () => {
  it('finds two brokers that serve a shard at the same time', () => {
    const { checks, serving } = world({ b1: 0, b2: 0 });
    serving['b1'] = [SHARD];
    serving['b2'] = ['stream:s/1'];
    checks.check(0, 'n1');
    serving['b2'] = ['stream:s/1', SHARD];
    expect(() => checks.check(0, 'n1')).toThrow('b1 and b2 both serve stream:s/0');
  });

  it('finds a copy in sync that lacks acknowledged records', () => {
    const { checks, records, ends } = world({ b1: 1, b2: 0 });
    checks.applied(row(1, ['b1']));
    records.acknowledged(SHARD, 0, 'a', 'b1');
    checks.acknowledged(SHARD);
    const lacks = 'b2 counts as in sync of stream:s/0 at generation 2 and holds 0 records of 1 acknowledged';
    expect(() => checks.applied(row(2, ['b1', 'b2']))).toThrow(lacks);
    ends['b2'] = 1;
    checks.applied(row(3, ['b1', 'b2']));
    records.acknowledged(SHARD, 1, 'b', 'b1');
    ends['b1'] = 2;
    expect(() => checks.acknowledged(SHARD)).toThrow('b2 counts as in sync');
  });

  it('uses the newest row of any member, and only registered brokers', () => {
    const { checks, records, registered } = world({ b1: 1, b2: 0 });
    records.acknowledged(SHARD, 0, 'a', 'b1');
    checks.applied(row(2, ['b1']));
    checks.applied(row(1, ['b1', 'b2']));
    registered.delete('b2');
    checks.applied(row(3, ['b1', 'b2', 'gone']));
    registered.add('b2');
    expect(() => checks.acknowledged(SHARD)).toThrow('at generation 3');
  });

  it('expects no records of a shard whose last copy in sync a fault has emptied', () => {
    const lost = (prepare: (w: ReturnType<typeof world>) => void) => {
      const w = world({ b1: 1, b2: 1 });
      w.records.acknowledged(SHARD, 0, 'a', 'b1');
      prepare(w);
      w.checks.applied(row(2, ['b2']));
      return w.records.acknowledgedEnd(SHARD) === 0;
    };
    const dies = ({ checks, registered }: ReturnType<typeof world>): void => {
      checks.wiped('b2');
      registered.delete('b2');
    };
    expect(lost(dies)).toBe(true);
    expect(lost(({ checks }) => checks.wiped('b2'))).toBe(false);
    expect(lost(({ registered }) => void registered.delete('b2'))).toBe(false);
    const w = world({ b1: 1, b2: 1 });
    w.records.acknowledged(SHARD, 0, 'a', 'b1');
    dies(w);
    w.checks.applied(row(2, ['b1', 'b2']));
    w.checks.applied(row(3, ['b1']));
    expect(w.records.acknowledgedEnd(SHARD)).toBe(1);
  });

  it('compares the disks of copies in sync at the end', () => {
    const { checks, records } = world({ b1: 1, b2: 1 });
    checks.applied(row(1, ['b1', 'b2']));
    records.acknowledged(SHARD, 0, 'a', 'b1');
    const stored = (b2: readonly string[]) =>
      new Map([
        ['b1', new Map([[SHARD, ['a']]])],
        ['b2', new Map([[SHARD, b2]])],
      ]);
    checks.atRest(stored(['a', 'not acknowledged']));
    expect(() => checks.atRest(stored([]))).toThrow('b2 keeps 0 records of stream:s/0, 1 were acknowledged');
    expect(() => checks.atRest(stored(['z']))).toThrow('stream:s/0 has z at 0 on b2, and had a');
  });

  it('finds a copy on a broker that the row does not name', () => {
    const { checks } = world({ b1: 0, b2: 0 });
    checks.applied({ ...row(1, ['b1']), replicas: ['b1'] });
    const stored = new Map([['b1', new Map([[SHARD, []]])]]);
    checks.atRest(stored);
    stored.set('b2', new Map([[SHARD, []]]));
    expect(() => checks.atRest(stored)).toThrow('b2 keeps a copy of stream:s/0, which is on [b1]');
  });

  it('finds an answer from a broker without a lease', () => {
    const { checks } = world({ b1: 1 });
    checks.served('b1', 'read', SHARD, true);
    expect(() => checks.served('b1', 'read', SHARD, false)).toThrow(
      'b1 answers read of stream:s/0 without the right to serve it',
    );
  });

  it('checks a broker with a restored disk again once it has registered', () => {
    const { checks, records, registered } = world({ b1: 0, b2: 1 });
    checks.applied(row(1, ['b1', 'b2']));
    records.acknowledged(SHARD, 0, 'a', 'b2');
    registered.delete('b1');
    checks.wiped('b1');
    registered.add('b1');
    checks.check(0, 'n1');
    registered.delete('b1');
    checks.applied(row(2, ['b1']));
    expect(records.acknowledgedEnd(SHARD)).toBe(1);
  });

  it('finds a dropped copy in sync while all others were silent for longer than a lease', () => {
    const { checks, brokers } = world({ b1: 1, b2: 1 });
    checks.check(0, 'n1');
    brokers.delete('b1');
    const drops = (generation: number): void => {
      checks.applied(row(generation, ['b1', 'b2']));
      checks.applied({ ...row(generation + 1, ['b1']), replicas: ['b1'] });
    };
    checks.check(4_000, 'n1');
    drops(1);
    checks.check(6_000, 'n2');
    drops(3);
    checks.check(12_000, 'n2');
    expect(() => drops(5)).toThrow(
      'unsafe: stream:s/0 loses its copy in sync on b2 at generation 6, and none of [b1] lives',
    );
  });
});
