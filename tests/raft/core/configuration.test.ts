import { describe, expect, test } from 'vitest';
import {
  ConfigurationRefusal,
  decodeConfiguration,
  encodeConfiguration,
  enterJoint,
  leaveJoint,
  newGroup,
  nextConfiguration,
  simpleChange,
  votesWith,
  type ConfigurationChange,
} from '../../../raft/core/configuration.ts';
import { NO_MEMBERS, type Configuration } from '../../../raft/index.ts';
import { peerData } from '../../support/peer-data.ts';
import { peerCases, type PeerCase } from '../support/peer-data.ts';

const EMPTY = NO_MEMBERS;
const THREE: Configuration = { ...EMPTY, voters: ['a', 'b', 'c'] };

describe('membership changes', () => {
  test('one voter changes in a single step; several need a joint configuration', () => {
    expect(nextConfiguration(THREE, [{ type: 'remove', id: 'c' }])).toEqual({
      ...{ ...EMPTY, voters: ['a', 'b'], removed: ['c'] },
    });
    expect(
      nextConfiguration(THREE, [
        { type: 'addVoter', id: 'd' },
        { type: 'remove', id: 'c' },
      ]),
    ).toEqual({ ...EMPTY, voters: ['a', 'b', 'd'], outgoing: ['a', 'b', 'c'], removed: ['c'] });
  });

  test('a change keeps the records of members, drops those of others and remembers removed ids', () => {
    const place = (id: string) => ({ directory: `${id}1`, address: `${id}:1` });
    const group = newGroup({ a: place('a'), b: place('b'), c: place('c') });
    const record = { ...place('d'), promote: true };
    const grown = nextConfiguration(group, [{ type: 'addLearner', id: 'd', record }]);
    expect(grown).toEqual({ ...group, learners: ['d'], members: { ...group.members, d: record } });
    const shrunk = nextConfiguration(grown, [{ type: 'remove', id: 'd' }]);
    expect(shrunk).toEqual({ ...group, removed: ['d'] });
    const moved = nextConfiguration(shrunk, [
      { type: 'update', id: 'b', record: { ...place('b'), address: 'b:2', promote: true } },
    ]);
    expect(moved.voters).toEqual(['a', 'b', 'c']);
    expect(moved.members['b']?.address).toBe('b:2');
  });

  test('replacing a directory takes the vote away in a single step', () => {
    const group = newGroup({
      a: { directory: 'a1', address: 'a:1' },
      b: { directory: 'b1', address: 'b:1' },
    });
    const record = { directory: 'b2', address: 'b:1', promote: true };
    const next = nextConfiguration(group, [{ type: 'addLearner', id: 'b', record }]);
    expect(next).toMatchObject({ voters: ['a'], outgoing: [], learners: ['b'], removed: [] });
    expect(next.members['b']).toEqual(record);
    expect([votesWith(group, 'b', 'b1'), votesWith(group, 'b', 'b2')]).toEqual([true, false]);
  });

  test('a configuration survives encoding and decoding; malformed data throws', () => {
    const joint = enterJoint(THREE, [{ type: 'addLearner', id: 'c' }]);
    expect(decodeConfiguration(encodeConfiguration(joint))).toEqual(joint);
    const decoding = (text: string) => () => decodeConfiguration(new TextEncoder().encode(text));
    expect(decoding('{"voters":[1]}')).toThrow(/the field voters is not a list/);
    expect(decoding('{"voters"')).toThrow(/it is not JSON/);
    const whole = JSON.stringify({
      ...THREE,
      members: { a: { directory: 'a1', address: 7, promote: true } },
    });
    expect(decoding(whole)).toThrow(/the record of a lacks its/);
    expect(decoding('null')).toThrow(/not an object/);
  });
});

const TYPES: Record<string, ConfigurationChange['type']> = { v: 'addVoter', l: 'addLearner', r: 'remove' };

/** `u` (update) carries data past Raft and changes nothing; id 0 stands for no member. */
function changesOf(body: string): ConfigurationChange[] {
  return body
    .split(/\s+/)
    .map((word) => ({ type: TYPES[word.slice(0, 1)], id: word.slice(1) }))
    .flatMap(({ type, id }) => (type === undefined || id === '0' ? [] : [{ type, id }]));
}

const numeric = (ids: readonly string[]) => [...ids].sort((a, b) => Number(a) - Number(b)).join(' ');

function described(configuration: Configuration): string {
  const { voters, outgoing, learners, learnersNext } = configuration;
  let text = `voters=(${numeric(voters)})`;
  if (outgoing.length > 0) text += `&&(${numeric(outgoing)})`;
  if (learners.length > 0) text += ` learners=(${numeric(learners)})`;
  if (learnersNext.length > 0) text += ` learners_next=(${numeric(learnersNext)})`;
  return text;
}

function next(before: Configuration, each: PeerCase): Configuration {
  const changes = changesOf(each.body);
  if (each.command === 'leave-joint') return leaveJoint(before);
  return each.command === 'enter-joint' ? enterJoint(before, changes) : simpleChange(before, changes);
}

const REFUSALS: Record<string, RegExp> = {
  'config is already joint': /already joint/,
  "can't leave a non-joint config": /not joint/,
  "can't make a zero-voter config joint": /without voters/,
  "can't apply simple config change in joint config": /must be left/,
  'removed all voters': /remove all voters/,
  'more than one voter changed without entering joint config': /more than one voter/,
};

const data = peerData('etcd-raft/confchange/testdata');
describe.skipIf(!data.isThere)(`etcd's configuration cases${data.note}`, () => {
  const cases = data.isThere ? peerCases(data.path) : [];

  test('all 58 cases are found', () => expect(cases).toHaveLength(58));

  test.each([...new Set(cases.map((each) => each.file))])('%s', (file) => {
    let configuration = EMPTY;
    for (const each of cases.filter((one) => one.file === file)) {
      const [head = ''] = each.expected.split('\n');
      const refusal = REFUSALS[head];
      if (refusal !== undefined) {
        expect(() => next(configuration, each), `line ${each.line}`).toThrow(ConfigurationRefusal);
        expect(() => next(configuration, each), `line ${each.line}`).toThrow(refusal);
        continue;
      }
      configuration = next(configuration, each);
      expect(described(configuration), `line ${each.line}`).toBe(head.replace(' autoleave', ''));
    }
  });
});

describe('a joint configuration', () => {
  const place = (id: string) => ({ directory: id, address: `${id}:1` });
  const group = newGroup({ c: place('c'), a: place('a'), b: place('b') });
  const joint = enterJoint(group, [
    { type: 'remove', id: 'b' },
    { type: 'addLearner', id: 'c' },
  ]);

  test('lets the old voters vote until it is left, and then forgets the removed ones', () => {
    expect(['a', 'b', 'c'].map((id) => votesWith(joint, id, id))).toEqual([true, true, true]);
    const { a, c } = group.members;
    expect(leaveJoint(joint)).toEqual({
      ...EMPTY,
      voters: ['a'],
      learners: ['c'],
      removed: ['b'],
      members: { a, c },
    });
  });

  test.each<[RegExp, () => unknown]>([
    [/already joint/, () => enterJoint(joint, [])],
    [/must be left/, () => simpleChange(joint, [])],
    [/not joint/, () => leaveJoint(group)],
    [/without voters/, () => enterJoint(EMPTY, [{ type: 'addVoter', id: 'a' }])],
    [/remove all voters/, () => nextConfiguration(leaveJoint(joint), [{ type: 'remove', id: 'a' }])],
    [
      /more than one voter/,
      () =>
        simpleChange(group, [
          { type: 'remove', id: 'a' },
          { type: 'addVoter', id: 'd' },
        ]),
    ],
  ])('is neither skipped nor nested: %s', (text, change) => {
    expect(change).toThrow(ConfigurationRefusal);
    expect(change).toThrow(text);
  });
});

test.each([
  { voters: 'a' },
  { members: 7 },
  { members: { a: { directory: 7, address: 'a:1', promote: true } } },
  { members: { a: { directory: 'a', address: 'a:1' } } },
])('a configuration with %j is malformed', (change) => {
  expect(() => decodeConfiguration(Buffer.from(JSON.stringify({ ...THREE, ...change })))).toThrow(
    'a configuration is malformed',
  );
});

test('of several changes of one member, the last one counts', () => {
  const changes: ConfigurationChange[] = [
    { type: 'addLearner', id: 'c' },
    { type: 'addVoter', id: 'c' },
  ];
  expect(enterJoint(THREE, changes)).toEqual({ ...THREE, outgoing: THREE.voters });
});
