import { describe, expect, it } from 'vitest';
import { DEFAULT_THROTTLE_BYTES } from '../../../../src/kafka/index.ts';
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

async function leaveInFlight(operator: Operator, throttleBytes?: number): Promise<void> {
  operator.onPause = () =>
    operator.events.some(({ type }) => type === 'progress') ? operator.interrupt() : undefined;
  operator.events.length = 0;
  await expect(operator.finish({ throttleBytes, additional: true })).rejects.toThrow('interrupted');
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

describe('a run beside another', () => {
  async function both(rates: readonly [number, number], target = 3) {
    const kafka = cluster();
    const [first, second] = [planFor(kafka, ['a-0']), planFor(kafka, ['b-0'], target)];
    await leaveInFlight(first, rates[0]);
    await leaveInFlight(second, rates[1]);
    return { kafka, first, second };
  }

  it('leaves only the rates that the other needs, and says so', async () => {
    const { kafka, first, second } = await both([3_000, 3_000], 4);
    arrive(kafka, 'a-0');
    expect((await first.finish()).notes).toMatchObject([
      { names: ['broker 1', 'broker 2'], detail: expect.stringMatching(/another reassignment.*--cancel/) },
    ]);
    expect(freeCopies(kafka)).toEqual([]);
    arrive(kafka, 'b-0');
    await second.finish();
    expect([(await first.cancel()).notes, kafka.settings]).toEqual([[], []]);
  });

  it('remembers a rate that the other has lowered, also if nothing is in flight', async () => {
    const { kafka, first, second } = await both([6_000, 4_000]);
    for (const name of ['a-0', 'b-0']) arrive(kafka, name);
    expect((await first.finish()).notes).toMatchObject([{ detail: expect.stringContaining('has lowered') }]);
    await second.finish();
    await first.cancel();
    expect([kafka.settings, first.claims, second.claims]).toEqual([[], null, null]);
  });

  it('raises its own earlier rate with a note, and the other lowers it again if it wants less', async () => {
    const { kafka, first, second } = await both([3_000, 3_000]);
    await leaveInFlight(first, 9_000);
    expect([kafka.rateOn(3, FOLLOWER_RATE), first.notes]).toEqual([
      9_000,
      expect.stringContaining('--throttle wins'),
    ]);
    for (const operator of [second, first]) await leaveInFlight(operator);
    expect(kafka.rateOn(3, FOLLOWER_RATE)).toBe(3_000);
  });

  it('does not raise a rate that only the other has asked for', async () => {
    const { kafka, second } = await both([3_000, 6_000]);
    await leaveInFlight(second, 9_000);
    expect(kafka.rateOn(3, FOLLOWER_RATE)).toBe(3_000);
    expect(second.notes).toContain('another reassignment copies under');
  });

  it('gives the other its rate back at its end, also if nobody runs that plan', async () => {
    const { kafka, second } = await both([9_000, 1_000]);
    arrive(kafka, 'b-0');
    expect([(await second.finish()).notes, kafka.rateOn(3, FOLLOWER_RATE)]).toEqual([[], 9_000]);
  });

  it.each([
    [9_000, 9_000, '--throttle wins'],
    [undefined, 1_000, 'resume it with --throttle'],
  ])('with --throttle %s, copies at %i once a slower run has ended', async (asked, bytes, note) => {
    const kafka = cluster();
    const [first, second] = [planFor(kafka, ['a-0']), planFor(kafka, ['b-0'], 3, DEFAULT_THROTTLE_BYTES)];
    await leaveInFlight(first, 1_000);
    await leaveInFlight(second, asked);
    arrive(kafka, 'a-0');
    await first.finish();
    await leaveInFlight(second);
    expect([kafka.rateOn(3, FOLLOWER_RATE), second.notes]).toEqual([bytes, expect.stringContaining(note)]);
  });

  it('keeps to a limit that stood before the other began', async () => {
    const kafka = cluster();
    kafka.brokers.get(3)!.configs.set(FOLLOWER_RATE, '2000');
    const [first, second] = [planFor(kafka, ['a-0']), planFor(kafka, ['b-0'])];
    for (const operator of [first, second, first]) await leaveInFlight(operator, 9_000);
    await second.cancel();
    await leaveInFlight(first, 9_000);
    expect(kafka.rateOn(3, FOLLOWER_RATE)).toBe(2_000);
  });

  it("keeps to a limit on a broker of its own, which happens to equal the other's rate", async () => {
    const kafka = cluster();
    kafka.brokers.get(4)!.configs.set(FOLLOWER_RATE, '2000');
    await leaveInFlight(planFor(kafka, ['a-0']), 2_000);
    await leaveInFlight(planFor(kafka, ['b-0'], 4), 9_000);
    expect(kafka.rateOn(4, FOLLOWER_RATE)).toBe(2_000);
  });

  it('is not held back by a run whose copy has ended, and which has not cleaned up yet', async () => {
    const kafka = cluster();
    await leaveInFlight(planFor(kafka, ['a-0']), 1_000);
    arrive(kafka, 'a-0');
    await leaveInFlight(planFor(kafka, ['b-0']), 9_000);
    expect(kafka.rateOn(3, FOLLOWER_RATE)).toBe(9_000);
  });

  it('leaves its entries for a partition that the other moves now', async () => {
    const kafka = cluster();
    const [first, second] = [planFor(kafka, ['a-0']), planFor(kafka, ['a-0'], 4)];
    await leaveInFlight(first);
    kafka.cancel(kafka.partition('a-0'));
    await leaveInFlight(second);
    await first.cancel();
    expect(freeCopies(kafka)).toEqual([]);
    for (const operator of [second, first]) await operator.cancel();
    expect(kafka.settings).toEqual([]);
  });

  it('sets a rate again that it has deleted just as the other began', async () => {
    const kafka = cluster();
    const [first, second] = [planFor(kafka, ['a-0']), planFor(kafka, ['b-0'])];
    await leaveInFlight(first);
    await leaveInFlight(second);
    kafka.cancel(kafka.partition('b-0'));
    first.after('--verify', () => kafka.reassign(kafka.partition('b-0'), [1, 3]));
    await first.cancel();
    expect([kafka.partitions.some(isMoving), freeCopies(kafka)]).toEqual([true, []]);
  });
});

describe('a resumed run', () => {
  it.each(['killed', 'interrupted'])('keeps its rate if it was %s between two batches', async (how) => {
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
  });

  it('keeps the rate of a run of one step', async () => {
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

/** Runs one plan in turns. A turn ends at a pause of the run, or with its end or death. */
class Player {
  readonly operator: Operator;
  #callsLeft = Infinity;
  #resume: (() => void) | null = null;
  #endTurn = (): void => {};
  #failure: Error | null = null;

  constructor(operator: Operator, check: () => void) {
    this.operator = operator;
    operator.around = (call) => {
      if (this.#callsLeft-- <= 0) throw new Error('killed');
      const result = call.run();
      check();
      return result;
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
        .catch((error: Error) => void (/killed|interrupted/.test(error.message) || (this.#failure = error)))
        .then(() => this.#endTurn());
    });
    if (this.#failure !== null) throw this.#failure;
  }
}

describe('two runs that start, die and end in any order', () => {
  it.each(Array.from({ length: scaled(200) }, (_, i) => SEED * 100_000 + i))(
    'leave no copy without a rate, and no setting that --cancel does not remove (seed %i)',
    async (seed) => {
      const dice = new Dice(seed);
      const one = <T>(...items: T[]) => dice.drawn(items, 1)[0]!;
      const kafka = cluster();
      const names = dice.drawn(['a-0', 'a-1', 'b-0', 'b-1'], 4);
      const check = () => expect(freeCopies(kafka)).toEqual([]);
      const players = [names.slice(0, 2), names.slice(2)].map(
        (own) => new Player(planFor(kafka, own, one(3, 4)), check),
      );
      for (let turns = 5 + dice.below(40); turns > 0; turns--) {
        const player = one(...players);
        const { operator } = player;
        if (dice.oneIn(3)) arrive(kafka, one(...names));
        const options = {
          additional: true,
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
          operator.around = (call) => [call.run(), check()][0]!;
          if ((await operator.cancel()).notes.length > 0) again.push(operator);
        }
        due = again;
      }
      expect([kafka.settings, ...players.map(({ operator }) => operator.claims)]).toEqual([[], null, null]);
    },
  );
});

describe('two runs whose operators change their rates', () => {
  it.each(Array.from({ length: scaled(60) }, (_, i) => SEED * 100_000 + i))(
    'copy at the lowest wish in flight on each broker, and both end (seed %i)',
    async (seed) => {
      const dice = new Dice(seed);
      const one = <T>(...items: T[]) => dice.drawn(items, 1)[0]!;
      const kafka = cluster();
      if (dice.oneIn(3))
        for (const { configs } of kafka.brokers.values())
          for (const key of [LEADER_RATE, FOLLOWER_RATE]) configs.set(key, '20000');
      const before = kafka.settings;
      const names = dice.drawn(['a-0', 'a-1', 'b-0', 'b-1'], 4);
      const runs = [names.slice(0, 2), names.slice(2)].map((own) => ({
        ...{ own, wish: 0, hasEnded: false },
        player: new Player(planFor(kafka, own, one(3, 4)), () => expect(freeCopies(kafka)).toEqual([])),
      }));
      const resume = async (run: (typeof runs)[number]) => {
        while (run.player.isRunning) await run.player.turn(async () => {}, 0);
        run.wish = one(1_000, 3_000, 9_000);
        const options = { additional: true, stallTimeoutMs: Infinity, throttleBytes: run.wish };
        await run.player.turn(() => run.player.operator.finish(options).then(() => (run.hasEnded = true)));
      };
      const settleAndCheck = async () => {
        for (let round = 0; round < 24; round++)
          for (const { player } of dice.drawn(runs, 2)) await player.turn(async () => {});
        const moving = kafka.partitions.filter(isMoving);
        for (const id of new Set(moving.flatMap(({ replicas }) => replicas))) {
          const here = moving.filter(({ replicas }) => replicas.includes(id));
          const wishes = here.map(({ name }) => runs.find(({ own }) => own.includes(name))!.wish);
          for (const key of [LEADER_RATE, FOLLOWER_RATE])
            expect(kafka.rateOn(id, key)).toBe(Math.min(...wishes));
        }
      };
      for (const run of runs) await resume(run).then(settleAndCheck);
      while (kafka.partitions.some(isMoving)) {
        if (dice.oneIn(2)) await resume(one(...runs.filter(({ hasEnded }) => !hasEnded)));
        else arrive(kafka, one(...names));
        await settleAndCheck();
      }
      expect(runs.map(({ hasEnded }) => hasEnded)).toEqual([true, true]);
      for (const { player } of [...runs, ...runs]) await player.turn(() => player.operator.cancel());
      expect(kafka.settings).toEqual(before);
    },
  );
});
