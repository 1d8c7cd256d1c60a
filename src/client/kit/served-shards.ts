import { EvenkeelError } from '../../errors.ts';
import type { BrokerClient } from '../session/broker-client.ts';
import type { LoadReporter } from '../session/load-reporter.ts';
import type { UnservedShard } from '../session/unserved-report.ts';
import type { Confirmer } from '../replica/confirmer.ts';
import type { DataHost } from './data-api.ts';
import type { LedShard } from './led-shard.ts';

/**
 * Appends that have waited this long count as stalled, ms. If the broker has no lease and they wait for an
 * in-sync copy, they then fail.
 */
const BLOCKED_MS = 2_000;

const CHECK_IS_AWAITED = 'the only copy in sync is still checking its records after a start';

/** What a running broker knows of its shards. */
interface Running {
  readonly client: BrokerClient;
  readonly keeper: { readonly led: ReadonlyMap<string, LedShard> };
  readonly confirmer: Pick<Confirmer, 'isSoleOwner'>;
  readonly loads: Pick<LoadReporter, 'add'>;
  /** Records that the broker is about to append to this log without a lease. */
  noteUnleased(log: LedShard['log']): void;
}

/** Decides which shards a broker may serve at this moment, and looks them up for requests. */
export class ServedShards implements DataHost {
  readonly #id: string;
  readonly #running: () => Running | null;
  /** Whether the broker takes no more requests, because it is about to end its lease. */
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

  /** Like `list`, without the exclusive shards that an earlier leader may still list, because its lease has not ended. */
  listOwned(): LedShard[] {
    const confirmer = this.#running()?.confirmer;
    return this.list().filter((led) => led.row.exclusive === false || confirmer?.isSoleOwner(led) === true);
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
    if (led?.awaitsComparison === true) {
      const why = `broker ${this.#id} has stopped uncleanly, and leads ${shard} only once it has met another copy in sync`;
      throw new EvenkeelError('unavailable', `${why}; retry, or see \`evenkeel cluster health\``, {
        leader: this.#id,
      });
    }
    const row = running?.client.view.assignments.get(shard);
    const owner = row !== undefined &&
      row.leader !== this.#id && { owner: { leader: row.leader, epoch: row.epoch } };
    const message = `broker ${this.#id} does not lead ${shard} now; resolve the leader of ${shard} and retry`;
    throw new EvenkeelError('unavailable', message, { ...(row && { leader: row.leader }), ...owner });
  }

  beforeAppend({ log }: LedShard): void {
    const running = this.#running();
    if (running?.client.hasLease() === false) running.noteUnleased(log);
  }

  mayAcknowledge(led: LedShard): boolean {
    const { shard } = led.log;
    const isCurrent = this.#running()?.keeper.led.get(shard) === led;
    return isCurrent && (this.#leads(shard, 'active') || this.#leads(shard, 'draining'));
  }

  whyBlocked(led: LedShard): string | null {
    if (this.#running()?.client.hasLease() !== false) return null;
    const copies = led.laggingCopies(BLOCKED_MS);
    if (copies.length === 0) return null;
    return (
      `${led.row.name ?? led.row.shard} waits for the copy on ${copies.join(', ')}, which takes no records. Only the nodes can ` +
      `take that copy out of sync, and broker ${this.#id} does not reach them`
    );
  }

  /** Fails the appends that could not be acknowledged until the nodes are reachable again. */
  endBlockedAppends(): void {
    for (const led of this.list()) {
      const why = led.isIdle ? null : this.whyBlocked(led);
      if (why !== null) led.giveUp(`${why}; the records may or may not survive`);
    }
  }

  addLoad(led: LedShard, bytes: number): void {
    this.#running()?.loads.add(led, bytes);
  }

  /**
   * Whether the broker may act as the shard's leader, with the row in this state. That needs a lease or a
   * non-exclusive resource, a current view, and a leadership at the row's epoch.
   */
  #leads(shard: string, state: 'active' | 'draining'): boolean {
    const running = this.#running();
    if (running === null) return false;
    const { client, keeper } = running;
    const row = client.view.assignments.get(shard);
    const led = keeper.led.get(shard);
    return (
      (client.hasLease() || (row?.exclusive === false && client.mayServeWithoutLease)) &&
      client.isViewCurrent &&
      row?.state === state &&
      led !== undefined &&
      !led.isBehind &&
      !led.hasResigned &&
      led.epoch === row.epoch
    );
  }
}

/**
 * Yields the shards whose appends get no answer, or are refused because the disk is full.
 *
 * @param fullForMs - for how long the disk has been full, if it is.
 */
export function* stalledAmong(
  led: ReadonlyMap<string, LedShard>,
  fullForMs: number | null = null,
): Iterable<UnservedShard> {
  for (const [shard, { stalledForMs: forMs, waitsForCheck }] of led) {
    if (fullForMs !== null)
      yield { shard, cause: 'appends_stall', forMs: fullForMs, error: 'the disk is full' };
    else if (forMs >= BLOCKED_MS)
      yield { shard, cause: 'appends_stall', forMs, ...(waitsForCheck && { error: CHECK_IS_AWAITED }) };
  }
}
