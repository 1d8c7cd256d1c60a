import { describe, expect, it } from 'vitest';
import { ShardMap, type AssignmentRow, type BrokerRow, type StateView } from '../../../src/state/index.ts';
import { assignmentRow } from '../../support/rows.ts';
import { RowChecks } from '../../../sim/checks/rows.ts';

const row = (fields: Partial<AssignmentRow>): AssignmentRow =>
  assignmentRow('stream:s/0', ['b1', 'b2'], { generation: 5, epoch: 5, ...fields });

function rowsOf(...rows: AssignmentRow[]): ShardMap<AssignmentRow> {
  const map = new ShardMap<AssignmentRow>();
  for (const each of rows) map.set(each.shard, each);
  return map;
}

/** Checks one change, with only the part of the state that the checks read. */
function change(before: AssignmentRow, after: AssignmentRow, maxShards: number | null = null): () => void {
  const broker = { id: 'b1', maxShards } as BrokerRow;
  const state = {
    origin: {},
    resources: new Map(),
    assignments: rowsOf(after, row({ shard: 'stream:s/1' })),
    brokers: new Map([['b1', broker]]),
  } as unknown as StateView;
  const changes = [{ kind: 'assignment' as const, assignment: after, previous: before }];
  return () => new RowChecks(state).applied({ revision: 2, changes });
}

describe('RowChecks', () => {
  it('accepts a write with a new generation, and a new leader in sync at a new epoch', () => {
    expect(change(row({}), row({ generation: 6 }))).not.toThrow();
    expect(change(row({}), row({ leader: 'b2', generation: 6, epoch: 6 }), 2)).not.toThrow();
  });

  it('finds a generation or an epoch that decreases', () => {
    expect(change(row({}), row({ generation: 4, epoch: 4 }))).toThrow('goes back from generation 5');
    expect(change(row({}), row({ generation: 6, epoch: 4 }))).toThrow('epoch 5');
  });

  it('finds a shard that starts at a used generation', () => {
    const state = {
      origin: {},
      resources: new Map(),
      assignments: rowsOf(row({ shard: 'stream:s/1', generation: 7 })),
      brokers: new Map(),
    } as unknown as StateView;
    const begins = (generation: number) => (): void => {
      const assignment = row({ generation, epoch: generation });
      checks.applied({ revision: 2, changes: [{ kind: 'assignment', assignment, previous: null }] });
    };
    const checks = new RowChecks(state);
    expect(begins(7)).toThrow('stream:s/0 starts at generation 7, but 7 was used before');
    expect(begins(8)).not.toThrow();
    expect(begins(8)).toThrow('8 was used before');
  });

  it('finds a new leader without a new epoch, or out of sync', () => {
    expect(change(row({}), row({ leader: 'b2', generation: 6 }))).toThrow('without a new epoch');
    const before = row({ inSync: ['b1'] });
    expect(change(before, row({ leader: 'b2', generation: 6, epoch: 6 }))).toThrow('was not in sync');
  });

  it('finds a broker above its cap', () => {
    expect(change(row({}), row({ generation: 6 }), 1)).toThrow('b1 holds 2 copies, its cap is 1');
  });
});
