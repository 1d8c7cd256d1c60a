import { describe, expect, test } from 'vitest';
import type { Configuration } from '../../raft/index.ts';
import { CoreCluster, recordOf } from './support/core-cluster.ts';

const FOUR = ['a', 'b', 'c', 'd'];
const THREE_AND_LEARNER: Partial<Configuration> = { voters: ['a', 'b', 'c'], learners: ['d'] };

/** Member a leads b and c. Member d joins only by a change. */
function cluster4(configuration: Partial<Configuration> = { voters: ['a', 'b', 'c'] }): CoreCluster {
  const cluster = new CoreCluster(FOUR, { configuration });
  cluster.elect('a');
  return cluster;
}

function change(cluster: CoreCluster, type: 'addVoter' | 'addLearner' | 'remove', id: string): void {
  const record = type === 'addLearner' ? { record: recordOf(id) } : {};
  cluster.act('a', (core) => core.proposeConfiguration([{ type, id, ...record }]));
}

describe('hazards of membership', () => {
  test('hazard 27: a leader refuses a membership change until the no-op of its term is committed', () => {
    const cluster = new CoreCluster(FOUR, { configuration: { voters: ['a', 'b', 'c'] } });
    cluster.timeout('a');
    cluster.deliverAll((message) => message.type === 'append');
    expect(cluster.core('a').role).toBe('leader');
    expect(() => change(cluster, 'addLearner', 'd')).toThrow(/no-op of this term/);
    cluster.run(300);
    change(cluster, 'addLearner', 'd');
    cluster.run(300);
    expect(cluster.core('b').log.configuration.learners).toEqual(['d']);
  });

  test('hazard 27: a leader refuses a second membership change while one is under way', () => {
    const cluster = cluster4();
    change(cluster, 'addLearner', 'd');
    expect(() => change(cluster, 'remove', 'c')).toThrow(/is not finished/);
    cluster.run(300);
    change(cluster, 'remove', 'c');
    cluster.run(300);
    expect(cluster.core('b').log.configuration).toMatchObject({
      voters: ['a', 'b'],
      outgoing: [],
      learners: ['d'],
      learnersNext: [],
    });
  });

  test('hazard 27: truncating an uncommitted membership change undoes it, also across a restart', () => {
    const cluster = cluster4();
    cluster.isolate('a');
    change(cluster, 'addLearner', 'd');
    expect(cluster.core('a').log.configuration.learners).toEqual(['d']);
    cluster.crash('a');
    cluster.restart('a');
    expect(cluster.core('a').log.configuration.learners).toEqual(['d']);
    cluster.run(6_000);
    cluster.heal();
    cluster.run(3_000);
    expect(cluster.core('a').log.configuration.learners).toEqual([]);
    cluster.crash('a');
    cluster.restart('a');
    expect(cluster.core('a').log.configuration.learners).toEqual([]);
  });

  test('hazard 28: a leader refuses to hand over to a learner or a removed member', () => {
    const cluster = cluster4(THREE_AND_LEARNER);
    expect(cluster.act('a', (core) => core.transfer('d'))).toMatch(/not a voter/);
    change(cluster, 'remove', 'c');
    cluster.run(300);
    expect(cluster.act('a', (core) => core.transfer('c'))).toMatch(/not a voter/);
    expect(cluster.act('a', (core) => core.transfer('b'))).toBeNull();
    expect(() => change(cluster, 'remove', 'b')).toThrow(/transfer to \w+ is under way|not the leader/);
  });

  test('hazard 28: a late TimeoutNow for an abandoned transfer does not depose the leader', () => {
    for (const isBehind of [true, false]) {
      const cluster = new CoreCluster(['a', 'b', 'c']);
      cluster.elect('a');
      cluster.act('a', (core) => void core.transfer('b'));
      const [late] = cluster.take((message) => message.type === 'timeoutNow');
      if (isBehind) cluster.run(1_500);
      else cluster.act('a', (core) => core.abortTransfer());
      expect(cluster.core('a').transferringTo).toBeNull();
      cluster.propose('a', 'x');
      cluster.deliverAll((message) => isBehind && message.to === 'b' && message.type === 'append');
      cluster.deliver(late!);
      cluster.run(300);
      expect(cluster.status('a')).toContain('a leader term=1');
      cluster.act('a', (core) => void core.transfer('b'));
      cluster.run(300);
      expect(cluster.status('b')).toContain('b leader term=2');
    }
  });

  test('hazard 28: the leader tells the transfer target to campaign only once it has the whole log', () => {
    const cluster = new CoreCluster(['a', 'b', 'c']);
    cluster.elect('a');
    cluster.propose('a', 'x');
    cluster.act('a', (core) => void core.transfer('b'));
    cluster.deliverAll((message) => message.type === 'append' && message.to === 'b');
    expect(cluster.sent.some((each) => each.type === 'timeoutNow')).toBe(false);
    cluster.run(300);
    expect(cluster.status('b')).toContain('b leader term=2');
  });

  test('hazard 28: a member takes over from a new leader, though the one before had counted more rounds', () => {
    const cluster = new CoreCluster(['a', 'b', 'c']);
    cluster.elect('a');
    cluster.run(3_000);
    for (const [from, to] of [
      ['a', 'b'],
      ['b', 'c'],
    ] as const) {
      cluster.act(from, (core) => void core.transfer(to));
      cluster.deliverAll();
      expect(cluster.core(to).role).toBe('leader');
    }
  });

  test('hazard 29: a leader promotes a learner only once it has caught up', () => {
    const cluster = cluster4();
    expect(() => change(cluster, 'addVoter', 'd')).toThrow(/must be a learner/);
    cluster.isolate('d');
    change(cluster, 'addLearner', 'd');
    cluster.run(2_000);
    expect(() => change(cluster, 'addVoter', 'd')).toThrow(/must catch up/);
    cluster.heal();
    cluster.run(1_000);
    change(cluster, 'addVoter', 'd');
    cluster.run(300);
    expect(cluster.core('d').log.configuration.voters).toEqual(FOUR);
  });

  test('hazard 29: a leader refuses to promote a learner that caught up but no longer responds', () => {
    const cluster = cluster4(THREE_AND_LEARNER);
    cluster.run(300);
    expect(cluster.core('a').progress()['d']).toMatchObject({ match: 2 });
    cluster.crash('d');
    cluster.run(1_000);
    expect(() => change(cluster, 'addVoter', 'd')).toThrow(/d does not respond/);
    cluster.restart('d');
    cluster.run(500);
    cluster.act('a', (core) => core.peerDown('d'));
    expect(() => change(cluster, 'addVoter', 'd')).toThrow(/must catch up/);
    cluster.act('a', (core) => core.peerUp('d', 'boot 2'));
    cluster.run(500);
    change(cluster, 'addVoter', 'd');
  });

  test('hazard 29: a leader refuses a change after which no quorum of voters is reachable', () => {
    const cluster = cluster4();
    cluster.crash('c');
    cluster.run(1_000);
    expect(() => change(cluster, 'remove', 'a')).toThrow(/new voters c cannot be reached/);
    change(cluster, 'remove', 'c');
    cluster.run(300);
    expect(cluster.core('b').log.configuration.voters).toEqual(['a', 'b']);
  });

  test('a learner gets the whole log but neither votes nor campaigns', () => {
    const cluster = cluster4(THREE_AND_LEARNER);
    cluster.propose('a', 'x');
    cluster.run(300);
    expect(cluster.of('d').items).toEqual(cluster.of('a').items);
    cluster.crash('b');
    cluster.crash('c');
    const before = cluster.core('a').log.commitIndex;
    cluster.propose('a', 'y');
    cluster.run(500);
    expect(cluster.core('a').log.commitIndex).toBe(before);
    cluster.crash('a');
    cluster.run(6_000);
    expect(cluster.core('d').role).toBe('follower');
  });

  test('paper, section 6: a change of several voters enters a joint configuration and leaves it by itself', () => {
    const cluster = cluster4(THREE_AND_LEARNER);
    cluster.run(300);
    cluster.act('a', (core) =>
      core.proposeConfiguration([
        { type: 'addVoter', id: 'd' },
        { type: 'remove', id: 'c' },
      ]),
    );
    expect(cluster.core('a').log.configuration.outgoing).toEqual(['a', 'b', 'c']);
    cluster.run(500);
    for (const id of ['a', 'b', 'd']) {
      expect(cluster.core(id).log.configuration).toMatchObject({
        ...{ voters: ['a', 'b', 'd'], outgoing: [], learners: [], learnersNext: [], removed: ['c'] },
      });
    }
  });

  test('paper, section 6: in a joint configuration nothing commits without a majority of both halves', () => {
    const cluster = new CoreCluster(['a', 'b', 'c', 'd', 'e'], {
      configuration: { voters: ['a', 'b', 'c'], learners: ['d', 'e'] },
    });
    cluster.elect('a');
    cluster.run(300);
    cluster.isolate('b');
    cluster.isolate('c');
    cluster.act('a', (core) =>
      core.proposeConfiguration([
        { type: 'remove', id: 'b' },
        { type: 'remove', id: 'c' },
        { type: 'addVoter', id: 'd' },
        { type: 'addVoter', id: 'e' },
      ]),
    );
    const before = cluster.core('a').log.commitIndex;
    cluster.run(500);
    expect(cluster.core('a').log.commitIndex).toBe(before);
    cluster.heal();
    cluster.run(500);
    expect(cluster.core('a').log.configuration).toMatchObject({ voters: ['a', 'd', 'e'], outgoing: [] });
  });

  test('a leader that removes itself steps down once that is committed, and the others elect a new one', () => {
    const cluster = cluster4();
    change(cluster, 'remove', 'a');
    expect(cluster.core('a').role).toBe('leader');
    cluster.run(500);
    expect(cluster.core('a').role).toBe('follower');
    cluster.run(6_000);
    expect(['b', 'c'].filter((id) => cluster.core(id).role === 'leader')).toHaveLength(1);
    expect(cluster.core('a').role).toBe('follower');
  });

  test('hazard 27: a leader cut off while removing itself is elected again and completes its removal', () => {
    const cluster = new CoreCluster(['a', 'b']);
    cluster.elect('a');
    cluster.cut('a', 'b');
    change(cluster, 'remove', 'a');
    cluster.run(3_000);
    expect(cluster.core('a').role).not.toBe('leader');
    cluster.heal();
    cluster.run(8_000);
    expect(cluster.core('b').role).toBe('leader');
    expect(cluster.core('b').log.configuration.voters).toEqual(['b']);
    expect(cluster.core('a').role).toBe('follower');
  });

  test('hazard 27: a leader restarted while removing itself completes it once enough new voters are up', () => {
    const cluster = new CoreCluster(['a', 'b', 'c']);
    cluster.elect('a');
    cluster.isolate('a');
    change(cluster, 'remove', 'a');
    cluster.crash('a');
    cluster.crash('c');
    cluster.heal();
    cluster.restart('a');
    cluster.run(5_000);
    // The log of b is behind that of a, and a needs both b and c.
    expect(['a', 'b'].map((id) => cluster.core(id).role)).not.toContain('leader');
    cluster.restart('c');
    cluster.run(8_000);
    const leaders = ['a', 'b', 'c'].filter((id) => cluster.core(id).role === 'leader');
    expect(leaders).toHaveLength(1);
  });

  test('hazard 27: a leader cut off while leaving a joint configuration that removes it is elected again', () => {
    const cluster = new CoreCluster(['a', 'b'], { configuration: { voters: ['a'], learners: ['b'] } });
    cluster.elect('a');
    cluster.run(300);
    cluster.of('a').held = true;
    cluster.act('a', (core) =>
      core.proposeConfiguration([
        { type: 'addVoter', id: 'b' },
        { type: 'addLearner', id: 'a' },
      ]),
    );
    cluster.deliverAll();
    expect(cluster.core('b').log.configuration).toMatchObject({ voters: ['b'], outgoing: ['a'] });
    cluster.cut('a', 'b');
    cluster.of('a').held = false;
    cluster.finishWrite('a');
    expect(cluster.core('a').log.configuration).toMatchObject({ voters: ['b'], learners: ['a'] });
    cluster.run(5_000);
    cluster.heal();
    cluster.run(8_000);
    expect(cluster.core('b').role).toBe('leader');
    expect(cluster.core('b').log.configuration).toMatchObject({
      voters: ['b'],
      outgoing: [],
      learners: ['a'],
    });
  });

  test('hazard 9, its part in the core: a member removed while cut off disturbs no leader when it returns', () => {
    const cluster = cluster4();
    cluster.isolate('c');
    change(cluster, 'remove', 'c');
    cluster.run(8_000);
    expect(cluster.core('c').role).not.toBe('leader');
    cluster.heal();
    cluster.deliver({
      type: 'vote',
      from: 'c',
      to: 'b',
      term: 101,
      lastIndex: 99,
      lastTerm: 99,
      transfer: false,
    });
    cluster.run(5_000);
    expect(cluster.status('a')).toContain('a leader term=1');
    expect(cluster.core('b').term).toBe(1);
  });

  test('hazard 30: a removed id returns only as a learner, and an unknown one cannot change', () => {
    const cluster = cluster4();
    change(cluster, 'remove', 'c');
    cluster.run(300);
    expect(() => change(cluster, 'addVoter', 'c')).toThrow(/c must be a learner/);
    expect(() => change(cluster, 'remove', 'x')).toThrow(/x is not a member/);
    change(cluster, 'addLearner', 'c');
    cluster.run(300);
    expect(cluster.core('b').log.configuration).toMatchObject({
      voters: ['a', 'b'],
      learners: ['c'],
      removed: [],
    });
  });

  test('a learner that was added to become a voter is promoted once it has caught up', () => {
    const cluster = cluster4();
    cluster.isolate('d');
    const record = { ...recordOf('d'), promote: true };
    cluster.act('a', (core) => core.proposeConfiguration([{ type: 'addLearner', id: 'd', record }]));
    cluster.run(2_000);
    expect(cluster.core('a').log.configuration.learners).toEqual(['d']);
    cluster.heal();
    cluster.run(1_000);
    expect(cluster.core('b').log.configuration.voters).toEqual(FOUR);
  });

  test('the first leader writes the initial configuration to the log', () => {
    const cluster = cluster4();
    expect(cluster.of('b').items.slice(0, 2)).toEqual(['1@1 noop', '2@1 config']);
  });
});
