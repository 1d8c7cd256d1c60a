import { expect, it } from 'vitest';
import { EvenkeelError } from '../../../../src/errors.ts';
import type { Claim } from '../../../../src/kafka/run/throttle/settings.ts';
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
  LOG_DIR_RATE,
  PARTITION_BYTES,
} from '../support/fake-kafka.ts';
import type { Call } from '../support/fake-tools.ts';
import { Operator } from '../support/runs.ts';
import { describeBothWays } from '../support/ways.ts';

const BROKERS = [1, 2, 3, 4, 5, 6];
/** Every way in which a run may stop, with what its message must name. */
const CAUSES: Record<string, RegExp> = {
  refused: /interrupted/,
  stale: /\w-\d+ is (?:on|moving to) \d/,
  conflict: /\w-\d+|Kafka hides .* brokers? \d|stage is done.* on broker \d/,
  deadline_exceeded: /\w-\d+|Kafka hides .* brokers? \d|has its throttle on brokers? \d.* --delete-config/,
  unavailable: /(?:kafka-[\w-]+|[a-z]+ing|election) .*(?:failed: |no effect on )\S|cannot check \S/,
};

/** Each fact is read at every sixth look. */
const LOOKS_TO_MEND = 7;

/** A rate that the run must lower. */
const TOO_FAST = '9000000';

class Killed extends Error {}

/** A plan, and everything that may happen while it runs. */
class World {
  readonly dice: Dice;
  readonly kafka: FakeKafka;
  readonly operator: Operator;
  /** The settings that others have made, by their entity and key. */
  readonly foreign = new Map<string, string>();
  /** By partition: the replicas that somebody else has chosen. */
  readonly chosen = new Map<string, number[]>();
  faultsLeft = 0;
  isKilled = false;
  readonly hidesRates: boolean;
  /** By partition: for how many pauses in a row it has lacked a throttle that it should have. */
  readonly unthrottledFor = new Map<string, number>();

  constructor(seed: number) {
    const dice = (this.dice = new Dice(seed));
    const partitions = ['a', 'b.c', '-d', 'keep'].flatMap((topic) => {
      const factor = 1 + dice.below(3);
      return Array.from({ length: 1 + dice.below(4) }, (_, partition) => {
        const replicas = dice.drawn(BROKERS.slice(0, 4), factor);
        return {
          topic,
          partition,
          replicas,
          isr: replicas,
          leader: dice.oneIn(5) ? replicas.at(-1)! : replicas[0]!,
        };
      });
    });
    const kafka = (this.kafka = new FakeKafka(BROKERS, partitions, dice.oneIn(2) ? 3 : 4));
    kafka.bytesPerTick = PARTITION_BYTES / dice.drawn([1, 2, 3, 24], 1)[0]!;
    const remove = dice.oneIn(2) ? [partitions[0]!.replicas[0]!] : [];
    if (remove.length > 0 && dice.oneIn(3)) kafka.stop(remove[0]!);
    const replicationFactor = dice.oneIn(4) ? 2 : undefined;
    this.operator = new Operator(kafka, { remove, replicationFactor, maxMovesPerBroker: 1 + dice.below(4) });
    while (dice.oneIn(2)) this.#addSetting();
    const hidesRates = (this.hidesRates = kafka.major === 4 && dice.oneIn(4));
    this.operator.onPause = () => this.#checkThrottles();
    this.operator.around = (call) => this.#call(Object.assign(call, { hidesRates }));
  }

  #call(call: Call) {
    const { dice } = this;
    if (this.isKilled) throw new Killed();
    const isFaulty = this.faultsLeft > 0 && dice.oneIn(8);
    if (isFaulty) this.faultsLeft--;
    // Kafka has no conditional write, so no run can respect a change that falls between its look and its next call.
    const fault = isFaulty ? dice.below(call.action.endsWith('--list') ? 21 : 8) : -1;
    const isSilent = isFaulty && dice.oneIn(4);
    // The run gets a few looks to mend each fault.
    if (isFaulty) this.unthrottledFor.clear();
    // That holds for the settings that a returning broker brings along, too.
    if (fault !== 5 || !call.action.endsWith('--verify')) this.#happen(fault);
    if (call.action.endsWith('--execute')) this.#checkExecute(call);
    const result = fault === 0 || isSilent ? null : call.run();
    if (this.isKilled) throw new Killed();
    this.#checkSettings();
    if (isSilent) return { isOk: true, stdout: '', stderr: '' };
    return result === null || fault === 1 ? { isOk: false, stdout: '', stderr: 'TimeoutException' } : result;
  }

  /** A copy of the plan needs a throttle unless it replaces a replica on a broker that is down. */
  #checkThrottles(): void {
    const { kafka, unthrottledFor } = this;
    // A run that cannot see a topic acts on nothing, and says so.
    if (kafka.hidden.size > 0) return unthrottledFor.clear();
    const step = this.operator.events.findLast((event) => event.type === 'step')?.step;
    for (const { topic, partition, to } of step?.moves ?? []) {
      const present = kafka.topics.get(topic)?.partitions[partition];
      if (present === undefined) continue;
      const isOwn =
        lacking(present.replicas, present.removing).join() === to.join() && !this.chosen.has(present.name);
      const needsThrottle = isOwn && lacking(present.removing, kafka.live).length === 0;
      const isFree = present.adding.some((id) => kafka.live.includes(id) && !kafka.isThrottled(present, id));
      const pauses = needsThrottle && isFree ? (unthrottledFor.get(present.name) ?? 0) + 1 : 0;
      unthrottledFor.set(present.name, pauses);
      expect(
        pauses,
        `${present.name} is copied without a throttle\n${this.operator.notes}`,
      ).toBeLessThanOrEqual(LOOKS_TO_MEND);
    }
  }

  /** 0 and 1 are calls that fail, before and after their effect. */
  #happen(fault: number): void {
    const { dice, kafka } = this;
    const [partition] = dice.drawn(kafka.partitions, 1);
    const { name, topic, replicas } = partition!;
    if (fault === 2) this.operator.interrupt();
    else if (fault === 3) this.isKilled = true;
    else if (fault === 4 && kafka.live.length > 3) kafka.stop(dice.drawn(kafka.live, 1)[0]!);
    else if (fault === 5) for (const id of BROKERS) kafka.start(id);
    else if (fault === 6) kafka.tick();
    else if (fault === 7 && topic !== 'keep') kafka.topics.delete(topic);
    else if (fault === 8 && topic !== 'keep' && !kafka.topics.get(topic)!.partitions.some(isMoving)) {
      kafka.topics.get(topic)!.id = 'again';
      for (const each of kafka.topics.get(topic)!.partitions) this.chosen.set(each.name, each.replicas);
    } else if (fault === 9) this.#addSetting();
    else if (fault === 10 && isMoving(partition!) && !this.chosen.has(name)) {
      if (lacking(partition!.isr, partition!.adding).length > 0) kafka.cancel(partition!);
    } else if (fault === 14 && topic !== 'keep') kafka.hidden.add(topic);
    else if (fault === 15) kafka.hidden.clear();
    else if (fault === 16) kafka.defaults.set(dice.oneIn(2) ? LEADER_RATE : FOLLOWER_RATE, '555');
    else if (fault === 17) kafka.defaults.clear();
    else if (fault > 17) this.#removeSettings();
    else if (fault > 10 && fault < 14 && !isMoving(partition!)) {
      const target = [...replicas, ...lacking(kafka.live, replicas)].slice(0, 4);
      // No plan has four replicas, so the run cannot take this for a move of its own.
      if (target.length < 4) return;
      kafka.reassign(partition!, target);
      this.chosen.set(name, target);
    }
  }

  #removeSettings(): void {
    const { dice, kafka } = this;
    const entities = [
      ...kafka.live.map((id) => [`brokers ${id} `, kafka.brokers.get(id)!] as const),
      ...[...kafka.topics].map(([name, each]) => [`topics ${name} `, each] as const),
    ];
    for (const [prefix, { configs }] of dice.drawn(entities, 3)) {
      configs.clear();
      for (const id of this.foreign.keys()) if (id.startsWith(prefix)) this.foreign.delete(id);
    }
  }

  #addSetting(): void {
    const { dice, kafka } = this;
    const isBroker = dice.oneIn(2);
    const [name] = dice.drawn<string | number>(isBroker ? kafka.live : [...kafka.topics.keys()], 1);
    const [key] = dice.drawn(
      isBroker ? [LEADER_RATE, FOLLOWER_RATE, LOG_DIR_RATE] : [LEADER_LIST, FOLLOWER_LIST],
      1,
    );
    const { configs } = isBroker ? kafka.brokers.get(name as number)! : kafka.topics.get(name as string)!;
    if (configs.has(key!)) return;
    const value = dice.drawn(isBroker ? ['777', TOO_FAST] : ['*', '9:1', '9:2,0:6'], 1)[0]!;
    // A setting has no owner in Kafka. One that looks like a recorded setting of the run is taken for that.
    const claims: Claim[] = JSON.parse(this.operator.claims ?? '{}').claims ?? [];
    const own = claims.find((claim) => claim.name === String(name) && claim.key === key)?.values;
    if (own !== undefined && (isBroker ? this.hidesRates : own.includes('0:6'))) return;
    configs.set(key!, value);
    this.foreign.set(`${isBroker ? 'brokers' : 'topics'} ${name} ${key}`, value);
  }

  /** Does what the run asks for. */
  deleteHiddenRates(): void {
    for (const id of this.hidesRates ? this.foreign.keys() : []) {
      const [, name, key] = id.split(' ');
      if (key !== LEADER_RATE && key !== FOLLOWER_RATE) continue;
      this.kafka.brokers.get(Number(name))!.configs.delete(key);
      this.foreign.delete(id);
    }
  }

  get foreignSettings(): string[] {
    return [...this.foreign]
      .filter(([id]) => id.startsWith('brokers') || this.kafka.topics.has(id.split(' ')[1]!))
      .map(([id, value]) => `${id}=${value}`)
      .sort();
  }

  /** Entries of the run may follow those of a foreign list. A rate may be lowered only once its value is on record. */
  #checkSettings(): void {
    const { settings } = this.kafka;
    const isKept = (own: string) =>
      settings.some((each) => each === own || (/:\d+$/.test(own) && each.startsWith(`${own},`)));
    const claims: Claim[] = JSON.parse(this.operator.claims ?? '{}').claims ?? [];
    const lowered = claims.flatMap(({ name, key, before }) =>
      before === TOO_FAST ? `brokers ${name} ${key}=${before}` : [],
    );
    const changed = this.foreignSettings.find((own) => !isKept(own) && !lowered.includes(own));
    if (changed !== undefined) expect.fail(`the run has changed ${changed}`);
  }

  #checkExecute({ rows }: Call): void {
    expect(rows.filter(({ topic, partition }) => this.chosen.has(`${topic}-${partition}`))).toEqual([]);
  }

  /** Returns whether the run has reached its end. */
  async attempt(options: Parameters<Operator['finish']>[0]): Promise<boolean> {
    const faults = this.faultsLeft;
    this.isKilled = false;
    this.operator.events.length = 0;
    this.unthrottledFor.clear();
    try {
      const { emptied } = await this.operator.finish({
        throttleBytes: 2_000 + this.dice.below(3),
        ...options,
      });
      if (this.faultsLeft === faults)
        expect(
          this.kafka.partitions.filter(({ replicas }) => lacking(emptied, replicas).length < emptied.length),
        ).toEqual([]);
      return true;
    } catch (error) {
      if (error instanceof Killed) return false;
      if (!(error instanceof EvenkeelError)) throw error;
      expect(error.message).toMatch(CAUSES[error.code] ?? error.code);
      return false;
    }
  }

  expectEnd(rollback: boolean): void {
    for (const { topic, partition, from, to } of this.operator.moves) {
      const present = this.kafka.topics.get(topic)?.partitions[partition];
      if (present === undefined) continue;
      const chosen = this.chosen.get(present.name);
      expect(present.replicas, present.name).toEqual(chosen ?? (rollback ? from : to));
      if (chosen === undefined && (!rollback || from.join() !== to.join()))
        expect(present.leader).toBe(present.replicas[0]);
    }
  }
}

describeBothWays('a run on a cluster that changes at any call', () => {
  const seeds = Array.from({ length: scaled(120) }, (_, i) => SEED * 100_000 + i);

  it.each(seeds)(
    'loses no replica, loses no foreign setting, keeps its copies throttled, and ends or names the cause (seed %i)',
    async (seed) => {
      const world = new World(seed);
      const { dice, kafka, operator } = world;
      for (let round = 0; round < 3; round++) {
        world.faultsLeft = 3;
        await world.attempt({ rollback: dice.oneIn(4), additional: dice.oneIn(4) });
      }

      world.faultsLeft = 0;
      for (const id of BROKERS) kafka.start(id);
      kafka.hidden.clear();
      world.deleteHiddenRates();
      for (let ticks = world.chosen.size > 0 ? 25 : 1; ticks > 0; ticks--) kafka.tick();
      const rollback = dice.oneIn(3);
      const hasEnded = await world.attempt({ rollback, keepGoing: true });
      const keepsRemoved = kafka.partitions.some(({ replicas }) =>
        operator.plan.removed.some((id) => replicas.includes(id)),
      );
      expect(hasEnded, operator.notes).toBe(rollback || !keepsRemoved);
      world.expectEnd(rollback);
      expect(kafka.truncated).toEqual([]);
      expect([kafka.settings, operator.claims]).toEqual([world.foreignSettings, null]);
    },
  );
});
