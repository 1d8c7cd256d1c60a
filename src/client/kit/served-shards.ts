import { EvenkeelError } from '../../errors.ts';
import type { BrokerClient } from '../session/broker-client.ts';
import type { LoadReporter } from '../session/load-reporter.ts';
import type { DataHost } from './data-api.ts';
import type { LedShard } from './led-shard.ts';

/** What a running broker knows of its shards. */
interface Running {
  readonly client: BrokerClient;
  readonly keeper: { readonly led: ReadonlyMap<string, LedShard> };
  readonly loads: Pick<LoadReporter, 'add'>;
}

/** Says which shards a broker may serve at this moment, and hands those to requests. */
export class ServedShards implements DataHost {
  readonly #id: string;
  readonly #running: () => Running | null;
  /** The broker takes no more requests, and is about to end its lease. */
  #isClosing = false;

  /** @param running returns `null` before the broker has started and after it has stopped */
  constructor(id: string, running: () => Running | null) {
    this.#id = id;
    this.#running = running;
  }

  get isClosing(): boolean {
    return this.#isClosing;
  }

  /** The leaderships that the broker may serve. */
  list(): LedShard[] {
    return [...(this.#running()?.keeper.led ?? [])]
      .filter(([id]) => this.#leads(id, 'active'))
      .map(([, led]) => led);
  }

  /** Refuses further requests. Returns whether every append has its answer. */
  readonly quiesce = (): boolean => {
    this.#isClosing = true;
    return [...(this.#running()?.keeper.led.values() ?? [])].every(({ isIdle }) => isIdle);
  };

  idOf(name: string): string {
    const row = this.#running()?.client.view.named(name);
    if (row !== undefined) return row.shard;
    throw new EvenkeelError(
      'unavailable',
      `broker ${this.#id} has no copy of ${name}; resolve its leader and retry`,
    );
  }

  serve(shard: string): LedShard {
    const running = this.#running();
    const led = running?.keeper.led.get(shard);
    if (led !== undefined && !this.#isClosing && this.#leads(shard, 'active')) return led;
    const leader = running?.client.view.assignments.get(shard)?.leader;
    const message = `broker ${this.#id} does not lead ${shard} now; resolve the leader of ${shard} and retry`;
    throw new EvenkeelError('unavailable', message, leader === undefined ? {} : { leader });
  }

  mayAcknowledge(led: LedShard): boolean {
    const { shard } = led.log;
    const isCurrent = this.#running()?.keeper.led.get(shard) === led;
    return isCurrent && (this.#leads(shard, 'active') || this.#leads(shard, 'draining'));
  }

  addLoad(led: LedShard, bytes: number): void {
    this.#running()?.loads.add(led, bytes);
  }

  /** Whether the broker has a lease and a row in this state, at the newest epoch, that is not older than its registration. */
  #leads(shard: string, state: 'active' | 'draining'): boolean {
    const running = this.#running();
    if (running === null) return false;
    const { client, keeper } = running;
    const row = client.view.assignments.get(shard);
    const led = keeper.led.get(shard);
    return (
      client.hasLease() &&
      client.isViewCurrent &&
      row?.state === state &&
      led !== undefined &&
      !led.isBehind &&
      led.epoch === row.epoch
    );
  }
}
