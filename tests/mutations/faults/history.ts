import type { Fault } from '../fault.ts';

/** Faults of the history, and of pauses and cancellations. */
export const HISTORY: readonly Fault[] = [
  {
    what: 'a dropped event stays in the hash',
    file: 'src/state/history.ts',
    find: 'else this.#hash.remove(oldest.hash);',
    replace: '',
    tests: ['tests/src/state/history.test.ts'],
  },
  {
    what: 'a retry is recorded again',
    file: 'src/apply/history/record.ts',
    find: ' || revision !== state.appliedIndex',
    replace: '',
    tests: ['tests/src/apply/history/record.test.ts'],
  },
  {
    what: 'a move that replaces another needs no slot',
    file: 'placement/model/write.ts',
    find: 'replaced?.to === move.to',
    replace: 'replaced',
    tests: ['tests/src/apply/stop.test.ts'],
  },
  {
    what: 'cancelling all gives up at a move that has just advanced',
    file: 'src/control/cancel-all.ts',
    find: 'MOST_ROUNDS = 5',
    replace: 'MOST_ROUNDS = 1',
    tests: ['tests/src/control/operator-service.test.ts'],
  },
];
