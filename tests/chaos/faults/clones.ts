import { cp } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePorts, type Process } from '../../support/processes/cluster.ts';
import { Dice } from '../../support/fuzz/dice.ts';
import { BROKERS, type Rig } from '../rig.ts';
import type { Fault } from '../round.ts';

const MIN_PAUSE_MS = 200;
const MAX_PAUSE_MS = 2_000;
const MIN_TURNS_MS = 10_000;
const MAX_TURNS_MS = 16_000;
/** How long a process runs before it is killed: enough to register and to lead. */
const MIN_LIFE_MS = 1_500;
const MAX_LIFE_MS = 5_000;

/**
 * Two processes run with one id on copies of one directory. Each is killed again and again, and restarted
 * whenever it exits.
 */
export const clones: Fault = {
  name: 'clones',
  async play(round) {
    const { rig, load, dice, note } = round;
    const id = dice.pick(BROKERS);
    await rig.inSync();
    await rig.broker(id).kill(dice.pick(['SIGTERM', 'SIGKILL'] as const));
    const second = `${rig.directory(id)}.clone`;
    await cp(rig.directory(id), second, { recursive: true });
    const [port = 0] = await freePorts(1);
    const supervisors = [
      new Supervisor(
        rig,
        { id, directory: rig.directory(id), port: rig.port(id) },
        new Dice(dice.below(2 ** 31)),
      ),
      new Supervisor(rig, { id, directory: second, port }, new Dice(dice.below(2 ** 31))),
    ];
    try {
      // While one of them is connected the other is refused, so the cluster does not miss a broker.
      await sleep(MIN_TURNS_MS + dice.below(MAX_TURNS_MS - MIN_TURNS_MS));
      await load.progress(1);
    } finally {
      const starts = await Promise.all(supervisors.map((supervisor) => supervisor.stop()));
      note(`${id}, started ${starts.join(' and ')} times`);
    }
    await rig.startBroker(id);
  },
};

class Supervisor {
  readonly #rig: Rig;
  readonly #what: { readonly id: string; readonly directory: string; readonly port: number };
  readonly #dice: Dice;
  readonly #loop: Promise<void>;
  #process: Process | null = null;
  #isOn = true;
  #starts = 0;

  constructor(rig: Rig, what: { id: string; directory: string; port: number }, dice: Dice) {
    this.#rig = rig;
    this.#what = what;
    this.#dice = dice;
    this.#loop = this.#run();
  }

  /**
   * Stops the process for good.
   * @returns how often it was started
   */
  async stop(): Promise<number> {
    this.#isOn = false;
    await this.#process?.kill();
    await this.#loop;
    return this.#starts;
  }

  async #run(): Promise<void> {
    while (this.#isOn) {
      this.#starts++;
      const process = this.#rig.spawn(this.#what.id, this.#what);
      this.#process = process;
      const lifeMs = MIN_LIFE_MS + this.#dice.below(MAX_LIFE_MS - MIN_LIFE_MS);
      await Promise.race([process.exited, sleep(lifeMs, undefined, { ref: false })]);
      await process.kill();
      await sleep(MIN_PAUSE_MS + this.#dice.below(MAX_PAUSE_MS));
    }
  }
}
