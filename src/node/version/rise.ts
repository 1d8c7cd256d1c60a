import { hasReached, hasReachedFloor } from '../../../placement/model/features.ts';
import { EvenkeelError } from '../../errors.ts';
import { Backoff } from '../../platform/backoff.ts';
import type { Clock, Timer } from '../../platform/clock.ts';
import type { Logger } from '../../platform/logging/logger.ts';
import { unawaited } from '../../platform/unawaited.ts';
import { CLUSTER_VERSIONS } from '../../version.ts';
import type { LocalNode } from '../local-node.ts';
import { ceilingOf, holdRefusal, type HoldFile } from './hold.ts';
import { commonVersion, surveyVersions } from './survey.ts';

/** The pauses between two surveys. They start short again with each new leader. */
const BACKOFF = { firstMs: 50, maxMs: 1_000 };
const SURVEY_TIMEOUT_MS = 1_000;
const WRITE_DEADLINE_MS = 10_000;

interface Parts {
  readonly node: LocalNode;
  readonly holds: HoldFile;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Called on the leader if a member has told it of a hold below the floor. */
  readonly onHeld: (refusal: EvenkeelError) => void;
}

/**
 * Surveys the members for as long as the cluster is below this release's version. That spreads a hold to all
 * of them. The leader raises the version to the floor at once, and further when every member can follow and
 * none knows a hold.
 *
 * @returns A function that stops it.
 */
export function raiseWhenPossible(parts: Parts): () => void {
  const { node, clock } = parts;
  const backoff = new Backoff(BACKOFF);
  let timer: Timer | null = null;
  let isSurveying = false;
  let isStopped = false;
  const cancel = (): void => {
    if (timer !== null) clock.clearTimeout(timer);
  };
  const survey = async (): Promise<void> => {
    if (isStopped) return;
    // A rise whose proposal timed out may have been applied since the last survey.
    node.noticeRise();
    if (isSurveying || hasReached(node.state, CLUSTER_VERSIONS.max)) return;
    cancel();
    isSurveying = true;
    try {
      await surveyAndRaise(parts);
    } catch (error) {
      // A failure is ignored, since the next survey tries again.
      if (!(error instanceof EvenkeelError)) throw error;
    } finally {
      isSurveying = false;
    }
    if (!isStopped) timer = clock.setTimeout(() => unawaited(survey()), backoff.next());
  };
  const unsubscribe = node.onLeadership(({ leaderId }) => {
    if (leaderId !== node.nodeId) return;
    backoff.reset();
    unawaited(survey());
  });
  unawaited(survey());
  return () => {
    isStopped = true;
    unsubscribe();
    cancel();
  };
}

async function surveyAndRaise({ node, holds, logger, onHeld }: Parts): Promise<void> {
  const { term, leaderId } = node.leadership();
  if (leaderId === null) return;
  const survey = await surveyVersions(node, SURVEY_TIMEOUT_MS, holds.hold);
  const hold = await holds.merge(survey.hold);
  if (leaderId !== node.nodeId) return;
  // An earlier leader's rise may still wait in the log.
  await node.readBarrier(WRITE_DEADLINE_MS);
  const from = node.state.clusterVersion;
  const refusal = hasReachedFloor(node.state) ? null : holdRefusal(hold, from);
  if (refusal !== null) return onHeld(refusal);
  const asked = new Set(survey.members.map(({ id }) => id));
  const hasAskedAll = node.raftStatus().members.every(({ id }) => asked.has(id));
  const possible = (hasAskedAll ? commonVersion(survey) : null) ?? CLUSTER_VERSIONS.min;
  const to = Math.min(possible, ceilingOf(hold, from));
  if (to <= from) return;
  await node.propose({ type: 'raiseVersion', to }, { deadlineMs: WRITE_DEADLINE_MS, inTerm: term });
  logger.info({ from, to }, 'raised the cluster version');
  node.noticeRise();
}
