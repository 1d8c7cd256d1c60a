import { expect, it } from 'vitest';
import { EvenkeelError } from '../../../../../src/errors.ts';
import { Callers } from '../callers.ts';

const SEQUENCES: Record<string, number[]> = { n1: [1, 4], n2: [2, 3, 5] };

it.each([
  [{}, [1, 2, 3, 4, 5], 'n1:4,n2:5,n3:0'],
  [{ limit: 2 }, [4, 5], 'n1:4,n2:5,n3:0'],
  [{ after: 'n1:4,n2:2,n3:7' }, [3, 5], 'n1:4,n2:5,n3:7'],
])(
  'audit.tail with %j merges the lines %j, and keeps its place at a missing member',
  async (params, lines, next) => {
    const c = new Callers();
    c.node.members = ['n1', 'n2', 'n3'].map((id) => ({ id, address: '', directory: id, voter: true }));
    c.node.askMember = async (id, _service, range) => {
      const kept = SEQUENCES[id]?.filter((sequence) => sequence > (range as { after: number }).after);
      if (kept === undefined) throw new EvenkeelError('unreachable', id);
      const line = {
        time: '',
        node: id,
        principal: 'ann',
        address: '',
        method: 'x',
        result: 'ok',
        revision: 1,
        params: {},
        requestId: null,
      };
      return { lines: kept.map((sequence) => JSON.stringify({ ...line, sequence })) } as never;
    };
    const items = lines.map((sequence) => ({ sequence }));
    expect(await c.call('audit.tail', params)).toMatchObject({ items, next, missing: ['n3'] });
  },
);
