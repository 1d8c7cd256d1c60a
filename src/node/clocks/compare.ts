import { EvenkeelError } from '../../errors.ts';
import { Backoff } from '../../platform/backoff.ts';
import type { Logger } from '../../platform/logging/logger.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';
import { unawaited } from '../../platform/unawaited.ts';
import type { ControlNode } from '../control-node.ts';
import type { WallClocks } from './wall-clocks.ts';

/**
 * The pauses between rounds of comparing clocks. They start short, so that a new node has compared before it
 * can be elected.
 */
const BACKOFF = { firstMs: 50, maxMs: 5_000 };
/**
 * The longest round trip for which a clock reading is accepted, ms. A reading is wrong by at most half of it.
 */
const MAX_ROUND_TRIP_MS = 2_000;

/**
 * Keeps reading the wall clocks of the other members, and logs when they begin or cease to differ.
 *
 * @returns a function that ends this
 */
export function compareClocks(node: ControlNode, clocks: WallClocks, logger: Logger): () => void {
  const { own } = clocks;
  const backoff = new Backoff(BACKOFF);
  const timer = new ResettableTimer(own);
  let logged = '';

  const read = async (member: string): Promise<void> => {
    const askedAtMs = own.now();
    try {
      const times = await node.askMember(member, 'node.clock', {}, MAX_ROUND_TRIP_MS);
      const tookMs = own.now() - askedAtMs;
      if (tookMs <= MAX_ROUND_TRIP_MS) clocks.note(member, times, askedAtMs + tookMs / 2);
    } catch (error) {
      // A member that is unreachable gives no reading.
      if (!(error instanceof EvenkeelError)) throw error;
    }
  };
  const round = async (): Promise<void> => {
    timer.set(() => unawaited(round()), backoff.next());
    const others = node.raftStatus().members.flatMap(({ id }) => (id === node.nodeId ? [] : id));
    await Promise.all(others.map(read));
    clocks.keep(others);
    const { wrong, offsetsMs } = clocks.status;
    if (wrong.join() === logged) return;
    logged = wrong.join();
    if (wrong.length === 0) logger.info({}, 'the wall clocks of the nodes agree again');
    else
      logger.warn({ wrong, offsetsMs: Object.fromEntries(offsetsMs) }, 'the wall clocks of the nodes differ');
  };

  node.serve('node.clock', async () => [...clocks.times()]);
  // A change of leadership starts a round at once. A new leader may have just reached the others for the
  // first time, and is about to write entries.
  const unsubscribe = node.onLeadership(() => unawaited(round()));
  unawaited(round());
  return () => {
    unsubscribe();
    timer.clear();
  };
}
