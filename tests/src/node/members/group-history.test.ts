import { expect, it } from 'vitest';
import { EvenkeelError } from '../../../../src/errors.ts';
import { recordElections, type ControlNode } from '../../../../src/node/index.ts';

it('each election that a node has won is recorded once, if there is a history, and a lost record does no harm', () => {
  const history = { size: 1 };
  const terms: number[] = [];
  let leadership = { term: 1, established: true };
  let listener = (): void => {};
  const stop = recordElections({
    state: { history },
    leadership: () => leadership,
    onLeadership: (added: () => void) => ((listener = added), () => (listener = () => {})),
    propose: ({ term }: { term: number }) => (
      terms.push(term),
      Promise.reject(new EvenkeelError('no_leader', 'the term has ended'))
    ),
  } as unknown as ControlNode);
  const become = (term: number, established: boolean, size = 1): void => {
    [leadership, history.size] = [{ term, established }, size];
    listener();
  };
  become(2, false);
  become(3, false);
  become(3, true);
  become(3, true);
  become(4, true, 0);
  become(4, true);
  stop();
  become(5, true);
  expect(terms).toEqual([1, 3]);
});
