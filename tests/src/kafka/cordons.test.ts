import { describe, expect, it } from 'vitest';
import { cordonedAmong, readBrokerConfigs } from '../../../src/kafka/input/broker-configs.ts';
import { runCli } from '../../support/worlds/cli.ts';
import { describeText, topic } from './support/clusters.ts';
import { FakeKafka, isMoving } from './support/fake-kafka.ts';
import { Operator } from './support/runs.ts';
import { describeBothWays } from './support/ways.ts';

const KEY = 'cordoned.log.dirs';
const START = topic('t', '1,4 4,2 3,4 4,1 5,2 1,2');

describe('a broker counts as cordoned', () => {
  const cordoned = (settings: Record<string, string>, paths: string[] = [], eol = '\n') => {
    const lines = Object.entries(settings).map(
      ([key, value]) => `  ${key}=${value} sensitive=false synonyms={}`,
    );
    const text = ['All configs for broker 1 are:', ...lines, 'All configs for broker 2 are:', ''].join(eol);
    return cordonedAmong(readBrokerConfigs(text), new Map([[1, paths]]));
  };

  it('if the setting is *, or names all its directories', () => {
    expect(cordoned({ [KEY]: '*' }, [], '\r\n')).toEqual([1]);
    expect(cordoned({ [KEY]: '/b, /my disk', 'log.dirs': '/my disk/,/b' })).toEqual([1]);
    expect(cordoned({ [KEY]: '/a', 'log.dirs': 'null', 'log.dir': '/a' })).toEqual([1]);
    expect(cordoned({ [KEY]: '/a,/b' }, ['/b', '/a'])).toEqual([1]);
  });

  it('but not while a directory is open or unknown', () => {
    expect(cordoned({ [KEY]: '/a' }, ['/a', '/b'])).toEqual([]);
    expect(cordoned({ [KEY]: '/a' })).toEqual([]);
    expect(cordoned({ [KEY]: '', 'log.dirs': '/a' })).toEqual([]);
  });
});

describeBothWays('a cordoned broker', () => {
  const cli = (...args: string[]) =>
    runCli(['kafka', ...args, '--topics', 'topics.txt', '--no-racks'], {
      files: { 'topics.txt': describeText(START) },
    });

  it('makes a plan fail if it keeps a demoted broker from giving up a leadership', async () => {
    expect(await cli('plan', '--demote', '4', '--cordoned', '2')).toMatchObject({
      code: 4,
      out: expect.stringContaining('uncordon'),
    });
    expect(await cli('plan', '--demote', '4', '--cordoned', '3')).toMatchObject({ code: 0 });
  });

  it('gets no replica from a plan, and keeps those of partitions that need not change', () => {
    const movesOn5 = (cordoned: number[]) =>
      new Operator(new FakeKafka([1, 2, 3, 4, 5], START), { remove: [4], cordoned }).moves.filter(
        ({ from, to }) => to.includes(5) || from.includes(5),
      );
    expect(movesOn5([]).length).toBeGreaterThan(0);
    expect(movesOn5([5])).toEqual([]);
  });

  it('gets no replica of a new topic, and is named', async () => {
    const { out, note } = await cli(
      'assign',
      '--partitions',
      '8',
      '--replication-factor',
      '2',
      '--cordoned',
      '5',
    );
    expect(out).toMatch(/^[1-4:,]+\n$/);
    expect(note).toContain('are cordoned, so a plan gives them no new replica or leadership: 5');
  });

  it('is the stated cause if too few brokers are left, and must exist', async () => {
    const assign = (id: string) =>
      cli('assign', '--partitions', '1', '--replication-factor', '5', '--cordoned', id);
    expect((await assign('5')).note).toContain('not counting the cordoned broker 5');
    expect((await assign('9')).note).toContain('--cordoned names broker 9, which is unknown');
  });

  it.each(['*', '/data'])('stops a run that was planned before the cordon of %s', async (value) => {
    const kafka = new FakeKafka([1, 2, 3], topic('t', '1,3'));
    const operator = new Operator(kafka, { remove: [3] });
    kafka.brokers.get(2)!.configs.set(KEY, value);
    await expect(operator.finish()).rejects.toThrow('broker 2 is cordoned');
    expect(operator.callsOf('--execute')).toEqual([]);
  });
});

describeBothWays('a Kafka that refuses every target with a cordoned broker', () => testCordons(false));
describeBothWays('a Kafka up to 4.3.1', () => testCordons(true));

function testCordons(letsCordonedKeep: boolean): void {
  function clusterWith(cordoned: readonly number[]): FakeKafka {
    const kafka = new FakeKafka([1, 2, 3, 4, 5, 6], topic('t', '1,4,5 4,2,3 5,3,4 4,1,2 5,2,6 1,2,6'));
    kafka.letsCordonedKeep = letsCordonedKeep;
    for (const id of cordoned) kafka.brokers.get(id)!.configs.set(KEY, '*');
    return kafka;
  }
  const namesOn = (kafka: FakeKafka, id: number) =>
    kafka.partitions.filter(({ replicas }) => replicas.includes(id)).map(({ name }) => name);

  it('repairs all partitions of a dead broker while another is cordoned', async () => {
    const kafka = clusterWith([5]);
    const before = kafka.settings;
    kafka.stop(4);
    await new Operator(kafka, { remove: [4], cordoned: [5], only: 'remove' }).finish();
    expect([namesOn(kafka, 4), namesOn(kafka, 5), kafka.settings]).toEqual([[], ['t-4'], before]);
  });

  it('empties two brokers that were both cordoned first', async () => {
    const kafka = clusterWith([4, 5]);
    const before = kafka.settings;
    await new Operator(kafka, { remove: [4, 5], cordoned: [4, 5] }).finish();
    expect([namesOn(kafka, 4), namesOn(kafka, 5), kafka.settings]).toEqual([[], [], before]);
  });

  it('cancels the drain of a cordoned broker, and submits no refused target twice', async () => {
    const kafka = clusterWith([4]);
    const before = kafka.settings;
    const operator = new Operator(kafka, { remove: [4], cordoned: [4] });
    kafka.bytesPerTick = 0;
    operator.onPause = () => (kafka.partitions.some(isMoving) ? operator.interrupt() : undefined);
    await expect(operator.finish()).rejects.toThrow('interrupted');
    operator.calls.length = 0;
    const { notes } = await operator.cancel();
    expect([kafka.partitions.filter(isMoving), kafka.settings]).toEqual([[], before]);
    expect(operator.callsOf('--execute').length).toBeLessThanOrEqual(1);
    expect(notes.some(({ detail }) => detail.includes('uncordon broker 4'))).toBe(!letsCordonedKeep);
  });

  it('names both cordoned brokers of a partition whose drain it cancels', async () => {
    const kafka = new FakeKafka([1, 2, 3, 4, 5], topic('t', '4,5,1'));
    kafka.letsCordonedKeep = letsCordonedKeep;
    for (const id of [4, 5]) kafka.brokers.get(id)!.configs.set(KEY, '*');
    const operator = new Operator(kafka, { remove: [4, 5], cordoned: [4, 5] });
    operator.after('--execute', () => operator.interrupt());
    await expect(operator.finish()).rejects.toThrow('interrupted');
    const { notes } = await operator.cancel();
    expect(notes.some(({ detail }) => detail.includes('uncordon brokers 4, 5'))).toBe(!letsCordonedKeep);
  });

  it('goes on with the other repairs if a cordon that the plan did not know rules some out', async () => {
    const kafka = clusterWith([]);
    kafka.stop(4);
    const operator = new Operator(kafka, { remove: [4], only: 'remove' });
    kafka.cordonedAtStart.add(5);
    const refused = operator.moves
      .filter(({ from, to }) => to.includes(5) && !(letsCordonedKeep && from.includes(5)))
      .map(({ partition }) => `t-${partition}`);
    const ending = await operator.finish().then(() => 'done', String);
    expect(ending).toContain(refused.length === 0 ? 'done' : 'Make a new plan with --cordoned 5');
    expect([namesOn(kafka, 4), kafka.settings]).toEqual([refused.sort(), []]);
    expect(operator.callsOf('--execute').length).toBeLessThanOrEqual(operator.plan.steps.length);
  });
}

it('a plan fails if a dead follower keeps a demoted broker from giving up a leadership', async () => {
  const rows = [{ ...topic('t', '1,2,3')[0]!, isr: [1, 2] }, ...topic('u', '2,1')];
  const plan = (id: string) =>
    runCli(['kafka', 'plan', '--demote', id, '--topics', 't', '--racks', '1=a,2=b'], {
      files: { t: describeText(rows) },
    });
  expect(await plan('1')).toMatchObject({ code: 4, out: expect.stringContaining('t-0') });
  expect(await plan('2')).toMatchObject({ code: 0 });
});

it('a demoted broker is not elected for a partition that a cordon leaves alone', () => {
  const kafka = new FakeKafka([1, 2, 3, 4, 5], topic('t', '4,5,1 4,2,3'));
  kafka.partition('t-0').leader = 1;
  const { moves } = new Operator(kafka, { demote: [4], cordoned: [5] });
  expect(moves.filter(({ to }) => to[0] === 4)).toEqual([]);
});

it('a refused new replica does not rule out the repairs that only keep one, up to Kafka 4.3.1', async () => {
  const kafka = new FakeKafka([1, 2, 3, 4, 5], topic('t', '1,4 5,4'));
  kafka.letsCordonedKeep = true;
  kafka.cordonedAtStart.add(5);
  kafka.stop(4);
  const moves = [
    { topic: 't', partition: 0, from: [1, 4], to: [1, 5] },
    { topic: 't', partition: 1, from: [5, 4], to: [5, 2] },
  ];
  const steps = moves.map((move, at) => ({ name: `${at + 1}`, kind: 'restore' as const, moves: [move] }));
  const plan = { steps, throttleBytes: 50_000, removed: [], demoted: [], topics: new Map([['t', null]]) };
  await expect(new Operator(kafka, plan).finish()).rejects.toThrow('Kafka refuses to move t-0,');
  expect(kafka.partition('t-1').replicas).toEqual([5, 2]);
});
