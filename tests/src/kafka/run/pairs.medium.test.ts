// Two runs on one cluster, in simulated time. A tool takes 2 to 5 s and a request up to 50 ms, so one run acts between any two calls of the other.
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { EvenkeelError } from '../../../../src/errors.ts';
import { Run, type RunResult, type Steps, WAYS } from '../../../../src/kafka/index.ts';
import type { Clock } from '../../../../src/platform/clock.ts';
import { SEED } from '../../../placement/support/seed.ts';
import { scaled } from '../../../support/scale.ts';
import { Dice } from '../support/dice.ts';
import {
  FakeKafka,
  FOLLOWER_LIST,
  FOLLOWER_RATE,
  isMoving,
  lacking,
  LEADER_LIST,
  LEADER_RATE,
  PARTITION_BYTES,
  type FakePartition,
} from '../support/fake-kafka.ts';
import { adminMakerFor } from '../support/ways.ts';

/** At this rate a partition is copied in a minute. */
const FAST = Math.round(PARTITION_BYTES / 60);
/** A resumed run has set its new rate after this many calls. */
const CALLS_TO_RAISE = 60;
const DAY_MS = 86_400_000;

interface Job {
  readonly plan: Steps;
  throttleBytes: number;
  readonly records: { claims: string | null; rate: string | null; request: string };
  /** The calls since the run was last started. */
  calls: number;
}

class Scene {
  readonly dice: Dice;
  readonly kafka: FakeKafka;
  readonly jobs: Job[];
  /** Under lists of `*`, only its copies show a run. So the manual asks not to interrupt it, nor to let two begin together. */
  readonly hasStars: boolean;
  readonly log: string[] = [];
  /** The copies that had another rate than their run's throttle, or than a lower limit of their broker. */
  readonly wrongRates = new Set<string>();
  readonly #limits = new Map<number, number>();
  #nowMs = 0;
  #timers: { atMs: number; fire: () => void }[] = [];
  readonly clock = {
    now: () => this.#nowMs,
    setTimeout: (fire: () => void, ms: number) =>
      this.#timers[this.#timers.push({ atMs: this.#nowMs + ms, fire }) - 1],
    clearTimeout: (timer: unknown) => void (this.#timers = this.#timers.filter((each) => each !== timer)),
  } as unknown as Clock;

  constructor(seed: number) {
    const dice = (this.dice = new Dice(seed));
    const ids = Array.from({ length: 5 + dice.below(5) }, (_, at) => at + 1);
    const cordoned = dice.drawn(ids, dice.below(3));
    const sharesTopics = dice.oneIn(3);
    const rows: { topic: string; partition: number; replicas: number[]; isr: number[]; leader: number }[] =
      [];
    const moveOf = (topic: string) => {
      const [leader, fresh] = dice.drawn(lacking(ids, cordoned), 2) as [number, number];
      const [old] = dice.drawn(lacking(ids, [leader, fresh]), 1) as [number];
      const partition = rows.filter((row) => row.topic === topic).length;
      rows.push({ topic, partition, replicas: [leader, old], isr: [leader, old], leader });
      return { topic, partition, from: [leader, old], to: [leader, fresh] };
    };
    this.jobs = ['a', 'b'].map((name): Job => {
      const steps = Array.from({ length: 4 + dice.below(5) }, (_, at) => {
        const topic = `${sharesTopics ? 't' : name}${dice.below(2)}`;
        const moves = Array.from({ length: 1 + dice.below(2) }, () => moveOf(topic));
        return { name: String(at + 1), kind: 'copy' as const, moves };
      });
      const topics = new Map(steps.map(({ moves }) => [moves[0]!.topic, null]));
      return {
        plan: { steps, topics, throttleBytes: FAST, removed: [], demoted: [] },
        throttleBytes: Math.round(FAST / dice.drawn([1, 2, 5, 10], 1)[0]!),
        records: { claims: null, rate: null, request: '' },
        calls: 0,
      };
    });
    this.kafka = new FakeKafka(ids, rows);
    const limited = dice.drawn([[], ids, dice.drawn(ids, 3)], 1)[0]!;
    const limit = String(Math.round(FAST * (dice.oneIn(3) ? 0.3 : 3)));
    for (const id of limited) {
      this.kafka.brokers.get(id)!.configs.set(LEADER_RATE, limit).set(FOLLOWER_RATE, limit);
      this.#limits.set(id, Number(limit));
    }
    for (const id of cordoned) this.kafka.brokers.get(id)!.configs.set('cordoned.log.dirs', '*');
    this.kafka.letsCordonedKeep = dice.oneIn(2);
    const hasStars = (this.hasStars = dice.oneIn(6));
    for (const { configs } of hasStars ? this.kafka.topics.values() : [])
      configs.set(LEADER_LIST, '*').set(FOLLOWER_LIST, '*');
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.clock.setTimeout(resolve, ms));
  }

  /** Runs the plan to its end. Up to twice, the run is interrupted or killed, and resumed some time later. */
  async operate(job: Job, additional: boolean): Promise<RunResult> {
    for (let stops = this.hasStars ? 0 : this.dice.below(3); ; stops--) {
      job.calls = 0;
      try {
        return await this.#run(job, additional, stops > 0 ? 1 + this.dice.below(150) : Infinity).finish();
      } catch (error) {
        if (!/^(?:killed|interrupted)$/.test((error as Error).message)) throw error;
      }
      await this.sleep(1_000 * this.dice.below(300));
      if (this.dice.oneIn(2)) job.throttleBytes *= 2;
      additional = true;
    }
  }

  /** Lets time pass until the work has ended. */
  async until<T>(work: Promise<T>): Promise<T> {
    const outcome = { isOver: false };
    const ended = work.finally(() => (outcome.isOver = true));
    ended.catch(() => {});
    for (await nextTurn(); !outcome.isOver; await nextTurn()) {
      const timer = this.#timers.sort((a, b) => a.atMs - b.atMs).shift()!;
      if (timer.atMs > DAY_MS) expect.fail(`the runs do not end:\n${this.log.slice(-40).join('\n')}`);
      this.#copy(timer.atMs - this.#nowMs);
      this.#nowMs = timer.atMs;
      timer.fire();
    }
    return ended;
  }

  #copy(ms: number): void {
    const { kafka } = this;
    const ratesOf = (each: FakePartition): number[] =>
      [
        [LEADER_LIST, LEADER_RATE, each.leader!] as const,
        [FOLLOWER_LIST, FOLLOWER_RATE, each.adding[0]!] as const,
      ].map(([list, rate, id]) => (kafka.isListed(list, each, id) ? kafka.rateOn(id, rate) : Infinity));
    for (const each of kafka.partitions.filter(isMoving)) {
      const isOwn = ({ topic, partition }: { topic: string; partition: number }) =>
        `${topic}-${partition}` === each.name;
      const job = this.jobs.find(({ plan }) => plan.steps.some(({ moves }) => moves.some(isOwn)))!;
      const isRaised = (rate: number, id: number) =>
        job.calls < CALLS_TO_RAISE || rate >= Math.min(job.throttleBytes, this.#limits.get(id) ?? Infinity);
      const [sent, received] = ratesOf(each) as [number, number];
      const isRight =
        Math.max(sent, received) <= job.throttleBytes &&
        isRaised(sent, each.leader!) &&
        isRaised(received, each.adding[0]!);
      if (!isRight) this.wrongRates.add(`${each.name} at ${sent} and ${received} for ${job.throttleBytes}`);
    }
    // A copy without a throttle is no faster than with a high one, so that it lasts long enough to be noticed.
    kafka.tick((each) =>
      isMoving(each) ? Math.ceil((Math.min(FAST / 4, ...ratesOf(each)) * ms) / 1_000) : 0,
    );
  }

  #run(job: Job, additional: boolean, callsLeft: number): Run {
    const { records } = job;
    const controller = new AbortController();
    const isKilled = this.dice.oneIn(2);
    const say = (text: string) =>
      this.log.push(`${Math.round(this.#nowMs / 1_000)} s, ${this.jobs.indexOf(job)}: ${text}`);
    const stored = (text: string | null) => (text === null ? null : { text, source: 'record' });
    // A run may be resumed the other way.
    const way = this.dice.drawn(WAYS, 1)[0]!;
    say(`begins (${way}) with a throttle of ${job.throttleBytes}`);
    return new Run(
      job.plan,
      { additional, throttleBytes: job.throttleBytes, stallTimeoutMs: 3_600_000 },
      {
        clock: this.clock,
        signal: controller.signal,
        tell: (event) => void (event.type === 'note' && say(event.text)),
        workspace: {
          checkLock() {},
          request: (json) => ((records.request = json), 'request.json'),
          readClaims: () => stored(records.claims),
          writeClaims: async (text) => void (records.claims = text),
          readRate: () => stored(records.rate),
          writeRate: async (text) => void (records.rate = text),
        },
        makeAdmin: adminMakerFor(way, this.kafka, {
          clock: this.clock,
          readRequest: () => records.request,
          note: say,
          make: async (call) => {
            await this.sleep(way === 'tools' ? 2_000 + this.dice.below(3_000) : this.dice.below(50));
            job.calls++;
            if (--callsLeft <= 0 && isKilled) throw new Error('killed');
            if (callsLeft === 0) controller.abort(new EvenkeelError('refused', 'interrupted'));
            const result = call.run();
            if (!/--list|--describe/.test(call.action))
              say(
                `${call.action}: ${this.kafka.settings.join(' ').replaceAll('replication.throttled.', '')}`,
              );
            return result;
          },
        }),
      },
    );
  }
}

it.each(Array.from({ length: scaled(60) }, (_, i) => SEED * 100_000 + i))(
  'two runs end, copy at their throttles, and leave every setting as it began (seed %i)',
  async (seed) => {
    const scene = new Scene(seed);
    const { dice, kafka, jobs } = scene;
    const before = kafka.settings;
    const results = await scene.until(
      Promise.all([
        scene.operate(jobs[0]!, dice.oneIn(2) && !scene.hasStars),
        scene.sleep(1_000 * (30 + dice.below(400))).then(() => scene.operate(jobs[1]!, true)),
      ]),
    );
    const log = scene.log.join('\n');
    expect({ settings: kafka.settings, notes: results.flatMap(({ notes }) => notes) }, log).toEqual({
      settings: before,
      notes: [],
    });
    expect([...scene.wrongRates], log).toEqual([]);
  },
);
