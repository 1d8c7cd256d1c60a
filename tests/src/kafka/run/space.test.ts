import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { readPlanJson } from '../../../../src/kafka/output/plan-file.ts';
import { topic } from '../support/clusters.ts';
import { FakeKafka, isMoving, PARTITION_BYTES as SIZE } from '../support/fake-kafka.ts';
import { Operator } from '../support/runs.ts';
import { describeBothWays } from '../support/ways.ts';

const storedOn = (kafka: FakeKafka, id: number) =>
  kafka.partitions
    .filter(({ replicas }) => replicas.includes(id))
    .reduce((sum, { bytes, behind }) => sum + bytes - (behind.get(id) ?? 0), 0);

/** Broker 2 has two partitions, and gets the four of broker 1 in two batches. */
function drain(options: object = {}) {
  const kafka = new FakeKafka([1, 2], topic('t', '1 1 1 1 2 2'));
  const sizes = new Map(kafka.partitions.map(({ name }) => [name, SIZE]));
  const given = 'capacity' in options && { sizes };
  return {
    kafka,
    operator: new Operator(kafka, { remove: [1], maxMovesPerBroker: 2, ...given, ...options }),
  };
}

describe('a direct run', () => {
  function onDisk(partitions: number) {
    const { kafka, operator } = drain();
    const disk = { bytes: partitions * SIZE };
    operator.way = 'direct';
    kafka.freeOn = (id) => (id === 2 ? disk.bytes : 4 * SIZE) - storedOn(kafka, id);
    return { kafka, operator, disk };
  }

  it('runs to its end, and back, on disks that just fit', async () => {
    const { kafka, operator } = onDisk(6);
    expect(await operator.finish()).toMatchObject({ moved: 4 });
    expect(await operator.finish({ rollback: true })).toMatchObject({ moved: 4 });
    expect([operator.notes, kafka.settings]).toEqual(['', []]);
  });

  it('starts nothing that does not fit, and says how to go on', async () => {
    const { kafka, operator } = onDisk(3);
    await expect(operator.finish()).rejects.toMatchObject({
      code: 'conflict',
      message: expect.stringMatching(/broker 2 is too full: it is to receive .* free.*--capacity 2=SIZE/),
    });
    expect([storedOn(kafka, 2), kafka.settings]).toEqual([2 * SIZE, []]);
    expect(await operator.finish({ capacity: new Map([[2, 6 * SIZE]]) })).toMatchObject({ moved: 4 });
  });

  it('stops before a later batch if the disk has filled up, and leaves no throttle', async () => {
    const { kafka, operator, disk } = onDisk(9);
    operator.after('--execute', () => (disk.bytes = 5 * SIZE));
    await expect(operator.finish()).rejects.toMatchObject({
      code: 'deadline_exceeded',
      message: expect.stringContaining('broker 2 is too full'),
    });
    expect([storedOn(kafka, 2), kafka.settings]).toEqual([4 * SIZE, []]);
    expect(operator.notes.match(/too full/g)).toHaveLength(1);
  });

  it.each([false, true])(
    'waits for replicas that Kafka deletes later (--keep-going: %s)',
    async (keepGoing) => {
      const { operator, disk } = onDisk(3);
      operator.onPause = () => void (operator.nowMs > 70_000 && (disk.bytes = 6 * SIZE));
      expect(await operator.finish({ keepGoing })).toMatchObject({ moved: 4, skipped: 0 });
    },
  );

  it('skips the moves to a full broker with --keep-going', async () => {
    const { kafka, operator } = onDisk(5);
    await expect(operator.finish({ keepGoing: true })).rejects.toThrow('broker 1');
    expect(storedOn(kafka, 2)).toBe(4 * SIZE);
    expect(operator.notes).toContain('skipping partitions, because broker 2 is too full');
  });

  it('counts what another reassignment has yet to copy there', async () => {
    const { kafka, operator } = onDisk(3.5);
    kafka.bytesPerTick = 0;
    const [first] = operator.plan.steps[0]!.moves;
    kafka.reassign(kafka.partition(`t-${first!.partition}`), first!.to);
    await expect(operator.finish()).rejects.toThrow('broker 2 is too full');
    expect(kafka.partitions.filter(isMoving)).toHaveLength(1);
  });

  it('counts a half-made copy once', async () => {
    const { kafka, operator } = onDisk(4);
    const [first] = operator.plan.steps[0]!.moves;
    kafka.reassign(kafka.partition(`t-${first!.partition}`), first!.to);
    kafka.tick(() => SIZE / 2);
    expect(await operator.finish({ step: '1' })).toMatchObject({ moved: 2 });
    expect(operator.notes).not.toContain('too full');
  });

  it('rolls a batch in flight back on a full disk', async () => {
    const { kafka, operator, disk } = onDisk(6);
    operator.after('--execute', () => operator.interrupt());
    await expect(operator.finish()).rejects.toThrow('interrupted');
    disk.bytes = 2 * SIZE;
    await operator.finish({ rollback: true });
    expect([storedOn(kafka, 1), kafka.settings]).toEqual([4 * SIZE, []]);
  });
});

describeBothWays('the --capacity of a plan', () => {
  const capacity = new Map([
    [1, SIZE],
    [2, 6 * SIZE],
  ]);

  it('replaces the free space, and lets a broker that was above it be refilled', async () => {
    const { kafka, operator } = drain({ capacity });
    kafka.freeOn = () => 0;
    expect(await operator.finish()).toMatchObject({ moved: 4 });
    expect(await operator.finish({ rollback: true })).toMatchObject({ moved: 4 });
  });

  it('holds if partitions have grown that the plan does not move', async () => {
    const { kafka, operator } = drain({ capacity });
    kafka.partition('t-5').bytes += 1;
    await expect(operator.finish()).rejects.toThrow(/broker 2 is too full.* of its capacity/);
    expect(kafka.partitions.filter(({ replicas }) => replicas.includes(1))).toHaveLength(2);
  });

  it('is read from a stored plan of format 2', () => {
    const text = readFileSync(new URL('../../../fixtures/kafka-plan-2/plan.json', import.meta.url), 'utf8');
    expect(readPlanJson(text, 'plan.json')).toEqual(drain({ capacity }).operator.plan);
  });
});

it('sizes that cannot be read stop no run', async () => {
  const { operator } = drain({ capacity: new Map([[null, 6 * SIZE]]) });
  operator.missing.add('kafka-log-dirs');
  expect(await operator.finish()).toMatchObject({ moved: 4 });
  expect(operator.notes).toContain('The run cannot check that its copies fit');
});
