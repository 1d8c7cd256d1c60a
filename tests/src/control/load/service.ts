import { layout } from '../../../../placement/layout/index.ts';
import { setMeasures } from '../../../../src/apply/measures.ts';
import type { CommandOf } from '../../../../src/command/index.ts';
import { DEFAULT_BROKER_TIMINGS, type ControlOptions } from '../../../../src/control/index.ts';
import { LoadRecorder } from '../../../../src/control/load/recorder.ts';
import { assignment, brokers, resource, snapshot } from '../../../placement/support/rows.ts';
import { drained } from '../../../support/drained.ts';
import { HandState } from '../../../support/fakes/hand-state.ts';
import { VirtualClock } from '../../../support/fakes/virtual-clock.ts';
import { QUIET } from '../../../support/worlds/broker-world.ts';

const REPORT_SECONDS = 10;

/** A shard's mean load in the ten seconds that begin at `second`. */
export type Traffic = (shard: number, second: number) => number;

/** Workers with one resource, the recorder and the planner, with the default window. Moves take no time. */
export class Service {
  moves = 0;
  writes = 0;
  readonly #clock = new VirtualClock({ thorough: true });
  readonly #workers: string[];
  readonly #shards: string[];
  readonly #state: HandState;
  #recorder: LoadRecorder;
  #second = 0;

  /** The workers lead the shards in turn. */
  constructor(workers: number, shards: number) {
    this.#workers = Array.from({ length: workers }, (_, n) => `w${n}`);
    this.#state = new HandState(...this.#workers);
    this.#state.stream('s', shards);
    this.#shards = Array.from(
      { length: shards },
      (_, n) => this.#state.shard(`stream:s/${n}`, [`w${n % workers}`]).shard,
    );
    this.#recorder = this.#newRecorder();
  }

  /** By shard. */
  get stored(): number[] {
    return this.#rows().map(({ load = 0 }) => load);
  }

  /** The busiest worker's load divided by the mean, if the shards have these loads. */
  ratio(loadOf: (shard: number) => number): number {
    const rows = this.#rows();
    const loads = this.#workers.map((id) =>
      rows.reduce((sum, { leader }, n) => sum + (leader === id ? loadOf(n) : 0), 0),
    );
    return (Math.max(...loads) * loads.length) / loads.reduce((sum, load) => sum + load);
  }

  /** The workers report one after the other, spread over the ten seconds. */
  async run(minutes: number, traffic: Traffic): Promise<void> {
    for (const end = this.#second + 60 * minutes; this.#second < end; this.#second += REPORT_SECONDS) {
      const rows = this.#rows();
      for (const id of this.#workers) {
        await this.#clock.advance((1_000 * REPORT_SECONDS) / this.#workers.length);
        const loads = rows.flatMap(({ shard, leader }, n) =>
          leader === id ? { shard, load: traffic(n, this.#second) } : [],
        );
        this.#recorder.note(id, loads);
      }
    }
  }

  /** Another node becomes the Raft leader, and knows no reports. */
  elect(): void {
    this.#recorder.close();
    this.#recorder = this.#newRecorder();
  }

  #rows() {
    return this.#shards.map((shard) => this.#state.view.assignments.get(shard)!);
  }

  #newRecorder(): LoadRecorder {
    return new LoadRecorder({
      node: { state: this.#state.view } as unknown as ControlOptions['node'],
      clock: this.#clock,
      timings: DEFAULT_BROKER_TIMINGS,
      log: QUIET,
      onWritten: () => this.#plan(),
      propose: async (command) =>
        this.#state.write((state) => drained(setMeasures(state, command as CommandOf<'setMeasures'>))),
    });
  }

  #plan(): void {
    const { aims } = layout(
      snapshot({
        brokers: brokers(...this.#workers),
        resources: [resource('s', this.#shards.length, { durable: false })],
        assignments: this.#rows().map(({ shard, leader, load = 0 }) => assignment(shard, [leader], { load })),
        policy: { loadTolerance: 10 },
      }),
    );
    this.writes++;
    this.moves += aims.length;
    for (const { shard, leader } of aims)
      this.#state.shard(shard, [leader], { load: this.#state.view.assignments.get(shard)!.load ?? 0 });
  }
}

/** Requests that arrive at random, at the given mean rate (a Poisson process). */
export function requests(seed: number, rate: Traffic): Traffic {
  let state = 1 + ((seed * 7_919 + 104_729) % 2_147_483_646);
  const uniform = (): number => (state = (state * 48_271) % 2_147_483_647) / 2_147_483_647;
  return (shard, second) => {
    const expected = rate(shard, second) * REPORT_SECONDS;
    let count = 0;
    for (let at = -Math.log(uniform()); at < expected; at -= Math.log(uniform())) count++;
    return count / REPORT_SECONDS;
  };
}
