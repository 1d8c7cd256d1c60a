import { describe, expect, it } from 'vitest';
import { newGroup, type Configuration, type Message } from '../../../../raft/index.ts';
import { Admission } from '../../../../src/wire/peer/admission.ts';
import { VirtualClock } from '../../../support/fakes/virtual-clock.ts';
import { helloOf, identityOf } from '../../../support/clients/peer-client.ts';

/** A group in which each member has the directory that `identityOf` gives it, or another one. */
function group(ids: readonly string[], directories: Record<string, string> = {}): Configuration {
  const places = ids.map((id) => {
    return [id, { directory: directories[id] ?? identityOf(id).directoryId, address: `${id}:1` }];
  });
  return newGroup(Object.fromEntries(places));
}

const clock = new VirtualClock();
const admission = (): Admission => new Admission(identityOf('a'), new Map([['b', 'b:1']]), clock);
const THREE = group(['a', 'b', 'c']);

describe('who may connect', () => {
  it('everyone in --members, until a group is known', () => {
    const at = admission();
    expect(at.refusal(identityOf('b'), null)).toBeNull();
    expect(at.refusal(identityOf('c'), null)).toMatchObject({ code: 'not_member' });
    at.learn({ group: 'g', index: 2, configuration: THREE });
    expect(at.refusal(identityOf('c'), null)).toBeNull();
  });

  it('a member that only the others know, and one that only this log still has', () => {
    const at = admission();
    at.configure(group(['a', 'b']), 9, false);
    at.learn({ group: 'g', index: 5, configuration: THREE });
    expect(['b', 'c'].map((id) => at.refusal(identityOf(id), null))).toEqual([null, null]);
    expect(at.learn({ group: 'g', index: 4, configuration: group(['a', 'x']) })).toBe(false);
    expect(at.refusal(identityOf('x'), null)).toMatchObject({ code: 'not_member' });
  });

  it('hazard 30: a replaced member may lead this one before its votes count here', () => {
    const at = admission();
    at.configure(THREE, 2, true);
    const back = identityOf('b', { directoryId: 'new' });
    expect(at.refusal(back, null)).toMatchObject({ code: 'not_member' });
    at.learn({ group: 'g', index: 7, configuration: group(['a', 'b', 'c'], { b: 'new' }) });
    expect(at.refusal(back, null)).toBeNull();
    const envelope = { from: 'b', to: 'a', term: 3 };
    const append: Message = { ...envelope, type: 'heartbeat', commit: 1, round: 1 };
    const vote: Message = { ...envelope, type: 'voteReply', granted: true };
    expect(at.counted(back, [append, vote])).toEqual([append]);
    at.configure(group(['a', 'b', 'c'], { b: 'new' }), 7, true);
    expect(at.counted(back, [append, vote])).toEqual([append, vote]);
  });

  it('not a member of another group, whose roster counts for nothing', () => {
    const at = admission();
    const foreign = { group: 'other', index: 9, configuration: group(['a', 'b'], { a: 'theirs' }) };
    at.learn(foreign);
    at.joined({ group: 'g', index: 2, configuration: THREE });
    expect(at.roster?.group).toBe('g');
    at.configure(THREE, 3, true);
    expect([at.learn(foreign), at.roster?.index, at.exclusion]).toEqual([false, 3, null]);
    expect(at.refusal(identityOf('b'), foreign)).toMatchObject({ code: 'wrong_cluster' });
    expect(at.refusal(identityOf('b'), at.roster)).toBeNull();
  });

  it('hazard 33: not an older copy of a data directory', () => {
    const at = admission();
    const start = (bootCount: number, bootId = `boot ${bootCount}`) =>
      at.refusal(identityOf('b', { bootCount, bootId }), null)?.code ?? null;
    expect([start(4), start(4), start(5), start(4), start(5, 'a twin'), start(6)]).toEqual([
      ...[null, null, null, 'old_directory', 'old_directory', null],
    ]);
  });
});

describe('whether the group still counts this member', () => {
  it('not once it was removed or replaced', () => {
    const at = admission();
    at.configure(THREE, 2, true);
    expect(at.exclusion).toBeNull();
    at.learn({ group: 'g', index: 5, configuration: group(['a', 'b', 'c'], { a: 'new' }) });
    expect(at.exclusion).toMatchObject({ code: 'not_member' });
    at.learn({ group: 'g', index: 6, configuration: { ...group(['b', 'c']), removed: ['a'] } });
    expect(at.exclusion).toMatchObject({ code: 'member_removed' });
  });

  it('still, while it reads in the log that it once had another directory', () => {
    const at = admission();
    at.learn({ group: 'g', index: 3, configuration: group(['a', 'b', 'c'], { a: 'lost' }) });
    at.joined({ group: 'g', index: 7, configuration: THREE });
    at.configure(group(['a', 'b', 'c'], { a: 'lost' }), 2, true);
    expect(at.exclusion).toBeNull();
    at.learn({ group: 'g', index: 7, configuration: THREE });
    expect(at.exclusion).toBeNull();
  });
});

it('remembers who waits, as long as it tries to connect', async () => {
  const at = admission();
  at.configure(THREE, 2, true);
  at.note(helloOf(identityOf('d'), 'a', 'control'));
  await clock.advance(8_000);
  at.note(helloOf(identityOf('d'), 'a', 'control'));
  at.note(helloOf(identityOf('e'), 'a', 'control'));
  expect(at.applicants.map(({ id, sinceMs }) => [id, clock.now() - sinceMs])).toEqual([
    ['d', 8_000],
    ['e', 0],
  ]);
  at.learn({ group: 'g', index: 3, configuration: group(['a', 'b', 'c', 'd']) });
  expect(at.applicants.map(({ id }) => id)).toEqual(['e']);
  await clock.advance(11_000);
  expect(at.applicants).toEqual([]);
});

describe('the members to connect to', () => {
  it.each([
    [4, 'abc'],
    [5, 'abc'],
    [6, 'abd'],
  ])('are those of entry 5 of the log, unless a roster is newer: one at %i', (index, ids) => {
    const at = admission();
    at.configure(THREE, 5, false);
    at.learn({ group: 'g', index, configuration: group(['a', 'b', 'd']) });
    expect([...at.addresses.keys()].join('')).toBe(ids);
  });

  it('are told to others only once they are committed and have voters', () => {
    const at = admission();
    at.configure(THREE, 5, false);
    at.configure({ ...THREE, voters: [] }, 6, true);
    expect(at.roster).toBeNull();
  });

  it('are news once for each index, and do not go back to those with which this member joined', () => {
    const at = admission();
    expect([0, 0, 3, 3].map((index) => at.learn({ group: 'g', index, configuration: THREE }))).toEqual([
      true,
      false,
      true,
      false,
    ]);
    const after = (index: number) => (
      at.joined({ group: 'g', index, configuration: THREE }),
      at.roster?.index
    );
    expect([after(2), after(4)]).toEqual([3, 4]);
  });
});

it.each([
  [identityOf('b', { clusterId: 'other' }), 'wrong_cluster'],
  [identityOf('a'), 'refused'],
  [identityOf('gone'), 'member_removed'],
])('a process that is not a peer is told why: %j', (identity, code) => {
  const at = admission();
  at.configure({ ...THREE, removed: ['gone'] }, 2, true);
  expect(at.refusal(identity, null)?.code).toBe(code);
});

it('a removed id may apply again once it knows of its removal, and has another directory', () => {
  const at = admission();
  at.configure(THREE, 2, true);
  at.note(helloOf(identityOf('c'), 'a', 'control'));
  at.configure({ ...group(['a', 'b']), removed: ['c'] }, 3, true);
  expect(at.applicants).toEqual([]);
  const empty = identityOf('c', { directoryId: 'new' });
  expect(at.refusal(identityOf('c'), at.roster)?.code).toBe('member_removed');
  expect(at.refusal(empty, null)?.code).toBe('member_removed');
  expect(at.refusal(empty, at.roster)?.code).toBe('not_member');
});

it('a member counts as removed by the log or by the roster, and is itself excluded only once it has joined', () => {
  const at = admission();
  at.learn({ group: 'g', index: 2, configuration: { ...THREE, removed: ['a'] } });
  expect(at.exclusion).toBeNull();
  at.configure({ ...THREE, removed: ['b'] }, 3, false);
  expect(['a', 'b', 'c'].map((id) => at.isRemoved(id))).toEqual([true, true, false]);
});

it('the starts of 1,024 directories are remembered, and the one that was not heard of for longest is forgotten', () => {
  const at = admission();
  const start = (n: number, bootCount: number) =>
    at.refusal(identityOf('b', { directoryId: `d${n}`, bootCount }), null)?.code;
  for (let n = 0; n < 1_024; n++) start(n, 5);
  expect([start(0, 4), start(0, 5), start(1_024, 5), start(0, 4), start(1, 4)]).toEqual([
    'old_directory',
    undefined,
    undefined,
    'old_directory',
    undefined,
  ]);
});

describe('an applicant', () => {
  const apply = (at: Admission, id: string, directoryId = `directory of ${id}`): void =>
    at.note(helloOf(identityOf(id, { directoryId }), 'a', 'control'));

  it('waits from the start again if it comes with another directory', () => {
    const at = admission();
    apply(at, 'd');
    clock.jump(500);
    apply(at, 'd', 'new');
    expect(at.applicants).toMatchObject([{ directory: 'new', sinceMs: clock.now() }]);
  });

  it('is listed for exactly ten seconds, and as a newcomer for a minute if it was let in', () => {
    const at = admission();
    for (const id of ['d', 'c']) apply(at, id);
    at.configure(THREE, 2, true);
    const after = (ms: number) => (clock.jump(ms), [at.applicants.length, at.newcomers.join()]);
    expect([10_000, 1, 49_999, 1].map(after)).toEqual([
      [1, 'c'],
      [0, 'c'],
      [0, 'c'],
      [0, ''],
    ]);
  });

  it('is forgotten if 64 others have tried since', () => {
    const at = admission();
    const ids = Array.from({ length: 65 }, (_, n) => `x${99 - n}`);
    for (const id of [...ids.slice(0, 64), 'x99', 'x35']) apply(at, id);
    expect(at.applicants.map(({ id }) => id)).toEqual(ids.filter((id) => id !== 'x98').sort());
  });
});

it("a member that only this member's log has is let in, with or without a roster, and one that only the roster has is counted", () => {
  const at = admission();
  at.configure(group(['a', 'c']), 9, false);
  expect(['b', 'c'].map((id) => at.refusal(identityOf(id), null)?.message)).toEqual([
    expect.stringContaining('member add b'),
    undefined,
  ]);
  at.learn({ group: 'g', index: 5, configuration: group(['b', 'd']) });
  const vote: Message = { from: 'd', to: 'a', term: 3, type: 'voteReply', granted: true };
  expect([at.refusal(identityOf('c'), null), at.counted(identityOf('d'), [vote])]).toEqual([null, [vote]]);
  expect(at.exclusion, 'a roster that does not name this member yet').toBeNull();
});
