import { hasFailed } from '../../../placement/model/shard/copy-facts.ts';
import type { WatchedAssignment, WatchedBroker } from '../../protocol/index.ts';
import type { Probed, Prober } from '../replica/link-checks.ts';
import type { BrokerClient } from '../session/broker-client.ts';
import { reportedErrorOf } from '../session/unserved-report.ts';
import type { Copy } from './copy.ts';
import type { ManagedCopy } from './managed-copy.ts';
import { peerOf, rowOf } from './roles.ts';

/** Beyond `answerMs`, a broker needs this long to notice that its engine hangs, and to tell the cluster, ms. */
const NOTICE_MS = 2_000;

/**
 * Checks the link to another broker by asking one of its copies for its position. The copies take turns, since each may have a port
 * of its own, and one that fails keeps the turn, also once it no longer leads.
 *
 * A copy that loads, restarts or hangs fails like a broken link. So a failure begins only at the leader of an active shard, and
 * counts only once that broker has had the time to report its own engine.
 */
export class CopyProber implements Prober {
  readonly graceMs: number;
  readonly #client: () => BrokerClient;
  readonly #copies: ReadonlyMap<string, ManagedCopy<Copy>>;
  /** By broker: how often it has been checked, and the shard of the last check. */
  readonly #last = new Map<string, { readonly turn: number; readonly shard: string }>();

  constructor(client: () => BrokerClient, copies: ReadonlyMap<string, ManagedCopy<Copy>>, answerMs: number) {
    this.graceMs = answerMs + NOTICE_MS;
    this.#client = client;
    this.#copies = copies;
  }

  async probe({ id, unreachable }: WatchedBroker, isFailing: boolean): Promise<Probed | null> {
    const client = this.#client();
    const leads = (row: WatchedAssignment | undefined): boolean =>
      row?.leader === id && row.state === 'active' && !hasFailed(row, id);
    const { turn = 0, shard } = this.#last.get(id) ?? {};
    // A leader that has resigned may be opened again. That must not end its mark, or it would get the shard back.
    const proven = isFailing && unreachable === true ? shard : undefined;
    const shared = [...this.#copies.values()].flatMap(({ engine, entry }) => {
      const row = rowOf(client, entry);
      const peer = row && (row.shard === proven || !hasFailed(row, id)) && peerOf(row, client.view, id);
      return engine && peer ? { engine, entry, row, peer } : [];
    });
    const led = shared.filter(({ row }) => leads(row));
    const choices = led.length > 0 ? led : shared;
    const failing = isFailing ? shared.find(({ entry }) => entry.shard === shard) : undefined;
    const chosen = failing ?? choices[turn % choices.length];
    if (chosen === undefined) return null;
    const { engine, entry, peer } = chosen;
    this.#last.set(id, { turn: turn + 1, shard: entry.shard });
    try {
      await engine.position(peer);
      return { address: peer.address, reason: null };
    } catch (error) {
      const counts = isFailing || leads(rowOf(client, entry));
      return counts ? { address: peer.address, reason: reportedErrorOf(error) } : null;
    }
  }
}
