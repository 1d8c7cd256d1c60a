import { describe, expect, test } from 'vitest';
import { committedIndex, isQuorum, voteResult } from '../../../raft/core/quorum.ts';
import { peerData } from '../../support/peer-data.ts';
import { peerCases, type PeerCase } from '../support/peer-data.ts';

const voters = (...ids: string[]) => ({ voters: ids, outgoing: [] as string[] });

describe('quorum arithmetic', () => {
  test('a majority of an even group is more than half', () => {
    const match: Record<string, number> = { a: 4, b: 4, c: 3, d: 3 };
    expect(committedIndex(voters('a', 'b', 'c', 'd'), (id) => match[id] ?? 0)).toBe(3);
    expect(isQuorum(voters('a', 'b', 'c', 'd'), (id) => id < 'c')).toBe(false);
    expect(isQuorum(voters('a', 'b', 'c', 'd'), (id) => id < 'd')).toBe(true);
  });

  test('a joint configuration needs a majority of both halves (paper, section 6)', () => {
    const joint = { voters: ['a', 'b', 'c'], outgoing: ['c', 'd', 'e'] };
    const match: Record<string, number> = { a: 9, b: 9, c: 9, d: 1, e: 2 };
    expect(committedIndex(joint, (id) => match[id] ?? 0)).toBe(2);
    const votes = new Map([
      ['a', true],
      ['b', true],
      ['d', false],
      ['e', false],
    ] as const);
    expect(voteResult(joint, votes)).toBe('lost');
    expect(
      voteResult(
        joint,
        new Map([
          ['a', true],
          ['c', true],
          ['d', true],
        ] as const),
      ),
    ).toBe('won');
  });
});

const ids = (text: string | undefined): string[] =>
  text === undefined || text === 'zero' ? [] : text.split(/[\s,]+/).filter((id) => id !== '');

/**
 * etcd lists one value per id, in the order the ids first appear: first those of the first half, then those
 * of the second.
 */
function assigned(
  each: PeerCase,
  key: string,
): { voters: string[]; outgoing: string[]; values: Map<string, string> } {
  const own = ids(each.args.get('cfg'));
  const outgoing = ids(each.args.get('cfgj'));
  const values = ids(each.args.get(key));
  const named = [...new Set([...own, ...outgoing])];
  return { voters: own, outgoing, values: new Map(named.map((id, at) => [id, values[at] ?? '_'])) };
}

function answer(each: PeerCase): string {
  if (each.command === 'committed') {
    const { values, ...configuration } = assigned(each, 'idx');
    const reached = committedIndex(configuration, (id) =>
      Number(values.get(id) === '_' ? 0 : values.get(id)),
    );
    return reached === Infinity ? '∞' : String(reached);
  }
  const { values, ...configuration } = assigned(each, 'votes');
  const votes = new Map(
    [...values].filter(([, vote]) => vote !== '_').map(([id, vote]) => [id, vote === 'y']),
  );
  return { won: 'VoteWon', lost: 'VoteLost', pending: 'VotePending' }[voteResult(configuration, votes)];
}

const data = peerData('etcd-raft/quorum/testdata');
describe.skipIf(!data.isThere)(`etcd's quorum cases${data.note}`, () => {
  const cases = data.isThere ? peerCases(data.path) : [];

  test('all 127 cases are found', () => expect(cases).toHaveLength(127));

  test.each(cases.map((each) => [`${each.file}:${each.line}`, each] as const))('%s', (_name, each) => {
    const last = each.expected.split('\n').at(-1) ?? '';
    expect(answer(each)).toBe(last.endsWith('∞') ? '∞' : last);
  });
});

test('in a joint configuration, every pattern of votes is won, lost or pending as both halves say', () => {
  const joint = { voters: ['a', 'b', 'c'], outgoing: ['c', 'd'] };
  const isEnough = (has: (id: string) => boolean): boolean =>
    joint.voters.filter(has).length >= 2 && joint.outgoing.every(has);
  const wrong = Array.from({ length: 3 ** 4 }, (_, pattern) => pattern.toString(3).padStart(4, '0')).filter(
    (digits) => {
      const votes = new Map(
        ['a', 'b', 'c', 'd'].flatMap((id, at) =>
          digits[at] === '0' ? [] : [[id, digits[at] === '1'] as const],
        ),
      );
      const granted = (id: string): boolean => votes.get(id) === true;
      const expected = isEnough(granted)
        ? 'won'
        : isEnough((id) => votes.get(id) !== false)
          ? 'pending'
          : 'lost';
      const counts = [isQuorum(joint, granted), committedIndex(joint, (id) => Number(granted(id))) === 1];
      return voteResult(joint, votes) !== expected || counts.includes(!isEnough(granted));
    },
  );
  expect(wrong).toEqual([]);
});
