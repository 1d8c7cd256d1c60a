import { EvenkeelError } from '../errors.ts';
import { Backoff } from '../platform/backoff.ts';
import type { Timer } from '../platform/clock.ts';
import { unawaited } from '../platform/unawaited.ts';
import { ASK_TIME_EVERY_MS } from './cluster-time.ts';
import type { LocalNode } from './local-node.ts';

/**
 * The pauses between questions to a new leader. They start short, because a leader answers only once it is
 * established.
 */
const BACKOFF = { firstMs: 50, maxMs: ASK_TIME_EVERY_MS };

/**
 * Keeps asking the leader for the cluster time while this member follows it, so that an election loses none of that time.
 *
 * @returns a function that ends this
 */
export function followLeaderTime(node: LocalNode): () => void {
  const { clock, time } = node;
  const backoff = new Backoff(BACKOFF);
  /** The term of the leader that is being asked; `null` while no other member leads. */
  let followedTerm: number | null = null;
  let timer: Timer | null = null;

  const ask = async (term: number): Promise<void> => {
    try {
      const clusterMs = await node.askLeader('cluster.time', {}, ASK_TIME_EVERY_MS);
      if (term === followedTerm) time.hear(clusterMs);
    } catch (error) {
      // A failure is ignored, since the next question follows anyway.
      if (!(error instanceof EvenkeelError)) throw error;
    }
  };
  const askAgainLater = (term: number): void => {
    timer = clock.setTimeout(() => {
      unawaited(ask(term));
      askAgainLater(term);
    }, backoff.next());
  };
  const follow = (term: number | null): void => {
    if (term === followedTerm) return;
    followedTerm = term;
    if (timer !== null) clock.clearTimeout(timer);
    if (term === null) return;
    time.forget();
    backoff.reset();
    askAgainLater(term);
  };
  const onLeadership = (): void => {
    const { term, leaderId } = node.leadership();
    follow(leaderId === null || leaderId === node.nodeId ? null : term);
  };

  const unsubscribe = node.onLeadership(onLeadership);
  onLeadership();
  return () => {
    unsubscribe();
    follow(null);
  };
}
