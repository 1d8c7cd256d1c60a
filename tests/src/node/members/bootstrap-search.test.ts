import { describe, expect, it } from 'vitest';
import { NO_MEMBERS, type Configuration } from '../../../../raft/index.ts';
import { findGroup, type BootstrapOptions } from '../../../../src/node/members/bootstrap.ts';
import { groupOf, recordOf } from '../../../raft/support/core-cluster.ts';
import { flush, outcomeOf } from '../../../raft/support/outcome.ts';
import { VirtualClock } from '../../../support/fakes/virtual-clock.ts';
import { MemoryDisk } from '../../../support/fakes/memory-disk.ts';

const THREE = groupOf(['a', 'b', 'c']);
/** Names member b with a directory that it has lost. */
const lostB = (configuration = THREE): Configuration => ({
  ...configuration,
  members: { ...configuration.members, b: recordOf('b', 'lost') },
});
const rosterOf = (index: number, configuration = THREE) => ({ group: 'g', index, configuration });
const empty = (directoryId: string) => ({ directoryId, roster: null });
const knows = (index: number, configuration = THREE) => ({
  directoryId: 'any',
  roster: rosterOf(index, configuration),
});

/** Member b starts with an empty directory. A member without an answer cannot be reached. */
async function searching(answers: Record<string, unknown>, change: Partial<BootstrapOptions> = {}) {
  const [clock, disk] = [new VirtualClock(), new MemoryDisk()];
  const [asked, told] = [[] as string[], [] as string[]];
  const found = outcomeOf(
    findGroup({
      onRoster: () => () => {},
      ...{
        disk,
        clock,
        directory: 'data',
        memberId: 'b',
        directoryId: 'b',
        hasState: false,
        initialClusterState: 'new',
      },
      members: ['c', 'b', 'a'].map((id) => ({ id, address: `${id}:1` })),
      ask: async (id) => (asked.push(id), answers[id] ?? Promise.reject(new Error('it is down'))),
      ...{ serve: () => {}, roster: () => null, applicants: () => [] },
      onWaiting: (reason) => void told.push(reason),
      ...change,
    }),
  );
  await flush();
  const after = async (ms: number): Promise<void> => (await clock.advance(ms), flush());
  return { disk, asked, told, found, after };
}

describe('a member without a group', () => {
  it('asks the others five times a second, and forms a group named after the directory of the first', async () => {
    const answers: Record<string, unknown> = { a: empty('a'), c: { directoryId: 7 } };
    const { asked, found, after } = await searching(answers);
    answers['c'] = empty('c');
    await after(199);
    expect([asked, found.now]).toEqual([['c', 'a'], 'open']);
    await after(1);
    expect(found.now).toEqual({
      configuration: THREE,
      roster: { group: 'a', index: 0, configuration: THREE },
    });
  });

  it('says once why it waits for each member, unless it knows that there is a group', async () => {
    const forming = await searching({});
    await forming.after(200);
    expect(forming.told).toEqual(['waiting for c: it is down', 'waiting for a: it is down']);
    const joining = await searching({}, { roster: () => rosterOf(8, groupOf(['a', 'c'])) });
    expect(joining.told).toEqual([expect.stringContaining('b is not a member yet')]);
  });

  it.each(['abc', 'bca'])('names the group alike if --members has the order %s', async (order) => {
    const members = order.split('').map((id) => ({ id, address: `${id}:1` }));
    const { found } = await searching({ a: empty('a'), c: empty('c') }, { members });
    expect(found.now).toMatchObject({ roster: { group: 'a' } });
  });

  it('forms none if it was told that the cluster exists', async () => {
    const { found, told } = await searching(
      { a: empty('a'), c: empty('c') },
      { initialClusterState: 'existing' },
    );
    expect([found.now, told]).toEqual([
      'open',
      [expect.stringContaining('no member that answers has a group')],
    ]);
  });

  it('does not start before its group is on disk', async () => {
    const disk = new MemoryDisk();
    disk.fail('replace group.json');
    expect((await searching({ a: knows(0) }, { disk })).found.now).toBe('cannot replace group.json');
  });

  it('refuses to start if it has a log', async () => {
    const { found, asked } = await searching({ a: knows(0) }, { hasState: true });
    expect([found.now, asked]).toEqual(['corrupt', []]);
  });

  it.each([
    [0, THREE],
    [7, { ...NO_MEMBERS, members: THREE.members }],
  ])(
    'that entry %i names votes from the start only as a founder, also after a restart',
    async (index, configuration) => {
      const { found, disk } = await searching({ a: knows(index) });
      const again = await searching({}, { disk, hasState: true });
      expect([found.now, again.found.now]).toEqual(
        [1, 2].map(() => ({ configuration, roster: rosterOf(index) })),
      );
    },
  );

  it.each<[string, Record<string, unknown>, Partial<BootstrapOptions>]>([
    ['the first member', { c: knows(8, lostB()), a: knows(7) }, {}],
    ['the last member', { c: knows(7), a: knows(8, lostB()) }, {}],
    ['a connection', { a: knows(7) }, { roster: () => rosterOf(8, lostB()) }],
  ])('believes the newest configuration, which %s tells', async (_, answers, change) => {
    const { found, told } = await searching(answers, change);
    expect([found.now, told]).toEqual(['open', [expect.stringContaining('run `evenkeel member replace b`')]]);
  });

  it('says that it cannot be replaced while no quorum answers', async () => {
    const answers: Record<string, unknown> = { a: knows(8, lostB()) };
    const { told, after } = await searching(answers);
    expect(told.at(-1)).toMatch(/needs a quorum.*start c first.*`evenkeel recover`/);
    answers['c'] = answers['a'];
    await after(200);
    expect(told.at(-1)).toMatch(/run `evenkeel member replace b`$/);
  });

  it('also asks the members that it has only heard of', async () => {
    const { asked } = await searching({}, { roster: () => rosterOf(8, groupOf(['a', 'd'])) });
    expect(asked).toEqual(['c', 'a', 'd']);
  });

  it('says that the quorum is lost if half of the voters wait, as applicants or without a group', async () => {
    const four = knows(8, lostB(groupOf(['a', 'b', 'c', 'd'])));
    const applicants = () => [{ id: 'd', directory: 'new', address: 'd:1', sinceMs: 0 }];
    expect((await searching({ a: four, c: four }, { applicants })).told).toEqual([
      expect.stringMatching(/^b and d have lost/),
    ]);
    const answers: Record<string, unknown> = { a: four, c: empty('new') };
    const { told, after } = await searching(answers);
    answers['c'] = four;
    await after(200);
    expect(told).toEqual([expect.stringMatching(/^b and c have lost/), expect.stringMatching(/^b has lost/)]);
  });
});
