import { expect, it } from 'vitest';
import { SEED } from '../../../placement/support/seed.ts';
import { scaled } from '../../../support/scale.ts';
import { topic } from '../support/clusters.ts';
import { Dice } from '../support/dice.ts';
import {
  FakeKafka,
  FOLLOWER_RATE,
  isMoving,
  LEADER_LIST,
  LEADER_RATE,
  PARTITION_BYTES,
} from '../support/fake-kafka.ts';
import { Operator } from '../support/runs.ts';
import { describeBothWays } from '../support/ways.ts';

/** A plan with a batch for each of these partitions, which moves from broker 2 to the given one. */
function planFor(kafka: FakeKafka, names: readonly string[], target = 3, throttleBytes = 50_000): Operator {
  const moves = names
    .map((name) => kafka.partition(name))
    .map(({ topic: name, partition }) => ({ topic: name, partition, from: [1, 2], to: [1, target] }));
  return new Operator(kafka, {
    steps: moves.map((move, at) => ({ name: String(at + 1), kind: 'copy', moves: [move] })),
    throttleBytes,
    removed: [],
    demoted: [],
    topics: new Map(moves.map((move) => [move.topic, null])),
  });
}

function cluster(): FakeKafka {
  const kafka = new FakeKafka([1, 2, 3, 4], [...topic('a', '1,2 1,2'), ...topic('b', '1,2 1,2')]);
  kafka.bytesPerTick = 0;
  return kafka;
}

async function leaveInFlight(operator: Operator, throttleBytes?: number, additional = true): Promise<void> {
  operator.onPause = () =>
    operator.events.some(({ type }) => type === 'progress') ? operator.interrupt() : undefined;
  operator.events.length = 0;
  await expect(operator.finish({ throttleBytes, additional })).rejects.toThrow('interrupted');
  operator.onPause = () => {};
}

function arrive(kafka: FakeKafka, name: string): void {
  kafka.tick((partition) => (partition.name === name ? PARTITION_BYTES : 0));
}

/** Returns the copies in flight that their sender or their receiver does not limit. */
function freeCopies(kafka: FakeKafka): string[] {
  return kafka.partitions
    .filter((each) =>
      each.adding.some(
        (id) =>
          !kafka.isThrottled(each, id) ||
          !kafka.isListed(LEADER_LIST, each, each.leader!) ||
          kafka.rateOn(each.leader!, LEADER_RATE) === Infinity,
      ),
    )
    .map(({ name }) => name);
}

/** Lets a run go on until it says what it waits for, and interrupts it then. */
async function leaveWaiting(operator: Operator, throttleBytes: number, words = 'waits'): Promise<void> {
  operator.onPause = () => (operator.notes.includes(words) ? operator.interrupt() : undefined);
  await expect(operator.finish({ throttleBytes, additional: true })).rejects.toThrow('interrupted');
  operator.onPause = () => {};
}

function setLimit(kafka: FakeKafka, bytes: number): void {
  for (const { configs } of kafka.brokers.values())
    for (const key of [LEADER_RATE, FOLLOWER_RATE]) configs.set(key, String(bytes));
}

describeBothWays('a run beside another', (itWithTools) => {
  it.each([1_000, 9_000, 20_000])(
    "waits for the other's brokers with a throttle of %i, says why, and changes nothing meanwhile",
    async (throttleBytes) => {
      const kafka = cluster();
      await leaveInFlight(planFor(kafka, ['a-0']), 9_000);
      const settings = kafka.settings;
      const second = planFor(kafka, ['b-0']);
      await leaveWaiting(second, throttleBytes);
      expect(second.notes).toMatch(/another reassignment \(a-0\).* brokers 1, 2, 3/);
      expect(kafka.settings).toEqual(settings);
      expect(isMoving(kafka.partition('b-0'))).toBe(false);
    },
  );

  it('takes a broker once the other has left, and neither needs --cancel', async () => {
    const kafka = cluster();
    setLimit(kafka, 30_000);
    const before = kafka.settings;
    const [first, second] = [planFor(kafka, ['a-0']), planFor(kafka, ['b-0'])];
    await leaveInFlight(first, 3_000);
    await leaveWaiting(second, 6_000);
    arrive(kafka, 'a-0');
    expect((await first.finish()).notes).toEqual([]);
    await leaveInFlight(second);
    expect(kafka.rateOn(3, FOLLOWER_RATE)).toBe(6_000);
    arrive(kafka, 'b-0');
    expect((await second.finish()).notes).toEqual([]);
    expect([kafka.settings, first.claims, second.claims]).toEqual([before, null, null]);
  });

  it("keeps waiting if something deletes the other's lists, as a topic operator does", async () => {
    const kafka = cluster();
    await leaveInFlight(planFor(kafka, ['a-0']), 3_000);
    kafka.topics.get('a')!.configs.clear();
    await leaveWaiting(planFor(kafka, ['b-0']), 6_000);
    expect(isMoving(kafka.partition('b-0'))).toBe(false);
  });

  it('gets a higher --throttle while the other waits', async () => {
    const kafka = cluster();
    const [first, second] = [planFor(kafka, ['a-0']), planFor(kafka, ['b-0'])];
    await leaveInFlight(first, 3_000);
    await leaveWaiting(second, 6_000);
    await leaveInFlight(first, 9_000);
    expect(kafka.rateOn(3, FOLLOWER_RATE)).toBe(9_000);
  });

  it.each([false, true])(
    'does not wait for a run on other brokers, with --additional %s',
    async (additional) => {
      const kafka = new FakeKafka([1, 2, 3, 4, 5, 6], [...topic('a', '1,2'), ...topic('b', '4,5')]);
      kafka.bytesPerTick = 0;
      const first = planFor(kafka, ['a-0']);
      const moves = [{ topic: 'b', partition: 0, from: [4, 5], to: [4, 6] }];
      const steps = [{ name: '1', kind: 'copy' as const, moves }];
      const second = new Operator(kafka, { ...first.plan, steps, topics: new Map([['b', null]]) });
      await leaveInFlight(first, 3_000);
      await leaveInFlight(second, 6_000, additional);
      expect([3, 6].map((id) => kafka.rateOn(id, FOLLOWER_RATE))).toEqual([3_000, 6_000]);
      expect(freeCopies(kafka)).toEqual([]);
    },
  );

  it('does not count the wait as a stall while the other copies', async () => {
    const kafka = cluster();
    const [first, second] = [planFor(kafka, ['a-0']), planFor(kafka, ['b-0'])];
    await leaveInFlight(first, 3_000);
    kafka.bytesPerTick = PARTITION_BYTES / 10_000;
    second.onPause = () => (second.nowMs > 1_800_000 ? second.interrupt() : undefined);
    const options = { additional: true, stallTimeoutMs: 300_000 };
    await expect(second.finish(options)).rejects.toThrow('interrupted');
    kafka.bytesPerTick = 0;
    second.onPause = () => {};
    await expect(second.finish(options)).rejects.toMatchObject({ code: 'deadline_exceeded' });
  });

  itWithTools('stops waiting after --stall-timeout if it cannot see the sizes', async () => {
    const kafka = cluster();
    await leaveInFlight(planFor(kafka, ['a-0']), 3_000);
    const second = planFor(kafka, ['b-0']);
    second.missing.add('kafka-log-dirs');
    await expect(second.finish({ additional: true })).rejects.toMatchObject({ code: 'deadline_exceeded' });
  });

  it('names the command that frees the brokers of an abandoned run', async () => {
    const kafka = cluster();
    const [first, second] = [planFor(kafka, ['a-0']), planFor(kafka, ['b-0'])];
    await leaveInFlight(first, 9_000);
    arrive(kafka, 'a-0');
    const advice = 'evenkeel kafka run DIR --cancel with its directory removes the throttle';
    await leaveWaiting(second, 1_000);
    expect(second.notes).not.toContain(advice);
    await leaveWaiting(second, 1_000, advice);
    await first.cancel();
    await leaveInFlight(second, 1_000);
    expect(kafka.rateOn(3, FOLLOWER_RATE)).toBe(1_000);
  });

  it.each([false, true])(
    'repairs beside an abandoned run, with --throttle-repairs %s',
    async (throttleRepairs) => {
      const kafka = cluster();
      await leaveInFlight(planFor(kafka, ['a-0']), 9_000);
      arrive(kafka, 'a-0');
      kafka.stop(2);
      kafka.bytesPerTick = PARTITION_BYTES;
      const options = { additional: true, throttleBytes: 1_000, throttleRepairs };
      expect(await planFor(kafka, ['b-0']).finish(options)).toMatchObject({ moved: 1 });
    },
  );

  it('takes the rate of an abandoned run for a limit without --additional, and --cancel still ends both', async () => {
    const kafka = cluster();
    const [first, second] = [planFor(kafka, ['a-0']), planFor(kafka, ['b-0'])];
    await leaveInFlight(first, 9_000);
    arrive(kafka, 'a-0');
    second.after('--execute', () => second.interrupt());
    await expect(second.finish({ throttleBytes: 1_000 })).rejects.toThrow('interrupted');
    expect((await first.cancel()).notes).toMatchObject([{ code: 'throttle_left' }]);
    for (const operator of [second, first]) await operator.cancel();
    expect(kafka.settings).toEqual([]);
  });

  it.each(['finish', 'cancel'] as const)(
    'remembers a limit under the rate of an abandoned run whose copy has arrived, at %s',
    async (end) => {
      const kafka = cluster();
      setLimit(kafka, 30_000);
      const before = kafka.settings;
      const [first, second] = [planFor(kafka, ['a-0']), planFor(kafka, ['b-0'])];
      await leaveInFlight(first, 9_000, false);
      arrive(kafka, 'a-0');
      await leaveInFlight(second, 1_000, false);
      arrive(kafka, 'b-0');
      expect((await first[end]()).notes).toMatchObject([{ code: 'throttle_left' }]);
      await second[end]();
      await first.cancel();
      expect(kafka.settings).toEqual(before);
    },
  );

  it('names the command that removes left-over entries, and ignores them without --additional', async () => {
    const kafka = cluster();
    kafka.topics.get('a')!.configs.set(LEADER_LIST, '0:1');
    const before = kafka.settings;
    kafka.bytesPerTick = PARTITION_BYTES;
    const operator = planFor(kafka, ['b-0']);
    await expect(operator.finish({ additional: true })).rejects.toThrow('--entity-name a --delete-config');
    await operator.finish();
    expect([kafka.settings, [...kafka.unthrottled]]).toEqual([before, []]);
  });

  it('leaves its entries for a partition that the other moves now', async () => {
    const kafka = cluster();
    const [first, second] = [planFor(kafka, ['a-0']), planFor(kafka, ['a-0'], 4)];
    await leaveInFlight(first);
    kafka.cancel(kafka.partition('a-0'));
    await leaveInFlight(second, undefined, false);
    await first.cancel();
    expect(freeCopies(kafka)).toEqual([]);
    for (const operator of [second, first]) await operator.cancel();
    expect(kafka.settings).toEqual([]);
  });
});

describeBothWays('a single run', (itWithTools) => {
  itWithTools('needs no further poll to give existing limits back between two batches', async () => {
    const polls = async (limit: number | null) => {
      const kafka = cluster();
      kafka.bytesPerTick = PARTITION_BYTES;
      if (limit !== null) setLimit(kafka, limit);
      const { plan } = planFor(kafka, ['a-0']);
      const [second] = planFor(kafka, ['a-1'], 4).plan.steps;
      const operator = new Operator(kafka, { ...plan, steps: [...plan.steps, { ...second!, name: '2' }] });
      await operator.finish();
      const last = operator.calls.lastIndexOf(operator.callsOf('--execute')[1]!);
      const first = operator.calls.indexOf(operator.callsOf('--execute')[0]!);
      return operator.calls.slice(first, last).filter(({ action }) => action.endsWith('topics --describe'))
        .length;
    };
    expect(await polls(90_000)).toBe(await polls(null));
  });

  it.each([null, 90_000])(
    'gives a broker the limit %s back as soon as it no longer copies there',
    async (limit) => {
      const kafka = cluster();
      if (limit !== null) setLimit(kafka, limit);
      const { plan } = planFor(kafka, ['a-0']);
      const [second] = planFor(kafka, ['a-1'], 4).plan.steps;
      const operator = new Operator(kafka, { ...plan, steps: [...plan.steps, { ...second!, name: '2' }] });
      await leaveInFlight(operator);
      arrive(kafka, 'a-0');
      await leaveInFlight(operator);
      expect([3, 4].map((id) => kafka.rateOn(id, FOLLOWER_RATE))).toEqual([limit ?? Infinity, 50_000]);
    },
  );
});

describeBothWays('a resumed run', (itWithTools) => {
  it('does not take left-over entries of its own partition for those of another run', async () => {
    const kafka = cluster();
    setLimit(kafka, 90_000);
    kafka.topics.get('a')!.configs.set(LEADER_LIST, '0:1,0:4');
    const operator = planFor(kafka, ['a-0', 'b-0'], 4);
    await leaveInFlight(operator, 1_000, false);
    kafka.bytesPerTick = PARTITION_BYTES / 4;
    await operator.finish();
    expect(kafka.partition('b-0').replicas).toEqual([1, 4]);
  });

  itWithTools.each(['killed', 'interrupted'])(
    'keeps its rate if it was %s between two batches',
    async (how) => {
      const kafka = cluster();
      kafka.bytesPerTick = PARTITION_BYTES;
      const operator = planFor(kafka, ['a-0', 'b-0']);
      let isDead = false;
      operator.around = (call) => (isDead ? expect.fail('killed') : call.run());
      operator.after('--verify', () => (how === 'killed' ? (isDead = true) : operator.interrupt()));
      await expect(operator.finish({ throttleBytes: 1_024 })).rejects.toThrow(how);
      isDead = false;
      operator.calls.length = 0;
      await operator.finish();
      expect(operator.callsOf('--execute').map((call) => call.value('--throttle'))).toEqual(['1024']);
      expect([operator.notes, operator.rate]).toEqual([
        expect.stringContaining('keeps the throttle of 1 KiB/s'),
        null,
      ]);
    },
  );

  itWithTools('keeps the rate of a run of one step', async () => {
    const kafka = cluster();
    kafka.bytesPerTick = PARTITION_BYTES;
    const operator = planFor(kafka, ['a-0', 'b-0']);
    await operator.finish({ step: '1', throttleBytes: 1_024 });
    await operator.finish();
    expect(operator.callsOf('--execute').map((call) => call.value('--throttle'))).toEqual(['1024', '1024']);
  });

  it('says that --throttle changes its rate, and keeps the latest', async () => {
    const operator = planFor(cluster(), ['a-0']);
    for (const bytes of [2_048, 1_024, 2_048]) await leaveInFlight(operator, bytes);
    expect(operator.notes).toContain('changes the throttle from 1 KiB/s to 2 KiB/s');
    expect(operator.rate).toBe('{"format":1,"throttleBytes":2048}\n');
    await leaveInFlight(operator);
    expect(operator.kafka.rateOn(3, FOLLOWER_RATE)).toBe(2_048);
  });

  it('keeps the rate of a release that recorded only its settings', async () => {
    const operator = planFor(cluster(), ['a-0']);
    await leaveInFlight(operator, 1_024);
    operator.rate = null;
    await leaveInFlight(operator);
    expect(operator.kafka.rateOn(3, FOLLOWER_RATE)).toBe(1_024);
  });

  it('refuses the record of a newer release', () => {
    const operator = planFor(cluster(), ['a-0']);
    operator.rate = '{"format":2}';
    expect(() => operator.finish()).toThrow('newer release');
  });
});

/** The errors with which a run may rightly end. */
const ENDINGS = /killed|interrupted|cannot start: another reassignment is in flight/;

/** Runs one plan in turns. A turn ends at a pause of the run, or with its end or death. */
class Player {
  readonly operator: Operator;
  #callsLeft = Infinity;
  #resume: (() => void) | null = null;
  #endTurn = (): void => {};
  #failure: Error | null = null;

  constructor(operator: Operator) {
    this.operator = operator;
    operator.around = (call) => {
      if (this.#callsLeft-- <= 0) throw new Error('killed');
      return call.run();
    };
    operator.wake = (resume) => ((this.#resume = resume), this.#endTurn());
  }

  get isRunning(): boolean {
    return this.#resume !== null;
  }

  /** Lets the run go on, or begins `job` if there is none. The process dies after `calls` calls of tools. */
  async turn(job: () => Promise<unknown>, calls = Infinity): Promise<void> {
    const resume = this.#resume;
    this.#resume = null;
    this.#callsLeft = calls;
    await new Promise<void>((resolve) => {
      this.#endTurn = resolve;
      if (resume !== null) return resume();
      void job()
        .catch((error: Error) => void (ENDINGS.test(error.message) || (this.#failure = error)))
        .then(() => this.#endTurn());
    });
    if (this.#failure !== null) throw this.#failure;
  }
}

describeBothWays('two runs that start, die and end in any order', () => {
  it.each(Array.from({ length: scaled(200) }, (_, i) => SEED * 100_000 + i))(
    'leave no setting that --cancel does not put back (seed %i)',
    async (seed) => {
      const dice = new Dice(seed);
      const one = <T>(...items: T[]) => dice.drawn(items, 1)[0]!;
      const kafka = cluster();
      if (dice.oneIn(2)) setLimit(kafka, 30_000);
      const before = kafka.settings;
      const names = dice.drawn(['a-0', 'a-1', 'b-0', 'b-1'], 4);
      const players = [names.slice(0, 2), names.slice(2)].map(
        (own) => new Player(planFor(kafka, own, one(3, 4))),
      );
      for (let turns = 5 + dice.below(40); turns > 0; turns--) {
        const player = one(...players);
        const { operator } = player;
        if (dice.oneIn(3)) arrive(kafka, one(...names));
        const options = {
          additional: !dice.oneIn(3),
          stallTimeoutMs: Infinity,
          throttleBytes: one(undefined, 3_000, 6_000),
        };
        const job = dice.oneIn(5) ? () => operator.cancel() : () => operator.finish(options);
        await player.turn(job, dice.oneIn(4) ? dice.below(10) : Infinity);
      }
      for (const player of players) while (player.isRunning) await player.turn(async () => {}, 0);

      // A plan whose --cancel names a setting that stays is cancelled again, as its note asks.
      let due = dice.drawn(players, 2).map(({ operator }) => operator);
      for (const operator of due) operator.wake = (resume) => queueMicrotask(resume);
      for (let round = 0; round < 4; round++) {
        const again: Operator[] = [];
        for (const operator of due) {
          operator.around = (call) => call.run();
          if ((await operator.cancel()).notes.length > 0) again.push(operator);
        }
        due = again;
      }
      expect({ settings: kafka.settings, claims: players.map(({ operator }) => operator.claims) }).toEqual({
        settings: before,
        claims: [null, null],
      });
    },
  );
});
