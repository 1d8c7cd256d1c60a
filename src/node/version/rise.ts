import { hasFeature, hasReached } from '../../../placement/model/features.ts';
import { EvenkeelError } from '../../errors.ts';
import { Backoff } from '../../platform/backoff.ts';
import type { Clock, Timer } from '../../platform/clock.ts';
import type { Logger } from '../../platform/logging/logger.ts';
import { unawaited } from '../../platform/unawaited.ts';
import { hasNarrowEpochs, type StateView } from '../../state/index.ts';
import { CLUSTER_VERSIONS } from '../../version.ts';
import type { ControlNode } from '../control-node.ts';
import { holdsAt, type HoldFile } from './hold.ts';
import { commonVersion, surveyVersions } from './survey.ts';

/** The pauses between two surveys. They start short again with each new leader. */
const BACKOFF = { firstMs: 50, maxMs: 1_000 };
const SURVEY_TIMEOUT_MS = 1_000;
const WRITE_DEADLINE_MS = 10_000;

interface Parts {
  readonly node: ControlNode;
  readonly holds: HoldFile;
  readonly clock: Clock;
  readonly logger: Logger;
}

interface VersionRise {
  /** Resolves once the version has risen, or a survey that began after the call has found that it cannot. */
  readonly tried: () => Promise<void>;
  readonly stop: () => void;
}

/**
 * Surveys the members for as long as the cluster is below this release's version. That spreads a hold to all of them.
 * The leader raises the version once every member can follow and none knows a hold.
 */
export function raiseWhenPossible(parts: Parts): VersionRise {
  const { node, clock } = parts;
  const backoff = new Backoff(BACKOFF);
  let timer: Timer | null = null;
  let surveying: Promise<void> | null = null;
  let isStopped = false;
  const cancel = (): void => {
    if (timer !== null) clock.clearTimeout(timer);
  };
  const survey = async (): Promise<void> => {
    cancel();
    try {
      await surveyAndRaise(parts);
    } catch (error) {
      // A failure is ignored, since the next survey tries again.
      if (!(error instanceof EvenkeelError)) throw error;
    } finally {
      surveying = null;
    }
    if (!isStopped) timer = clock.setTimeout(() => unawaited(surveyIfNeeded()), backoff.next());
  };
  const surveyIfNeeded = async (): Promise<void> => {
    if (!isStopped && !hasReached(node.state, CLUSTER_VERSIONS.max)) await (surveying ??= survey());
  };
  const unsubscribe = node.onLeadership(({ established }) => {
    if (!established) return;
    backoff.reset();
    unawaited(surveyIfNeeded());
  });
  unawaited(surveyIfNeeded());
  return {
    async tried() {
      await surveying;
      await surveyIfNeeded();
    },
    stop() {
      isStopped = true;
      unsubscribe();
      cancel();
    },
  };
}

async function surveyAndRaise({ node, holds, logger }: Parts): Promise<void> {
  const { established, term, leaderId } = node.leadership();
  if (leaderId === null) return;
  const survey = await surveyVersions(node, SURVEY_TIMEOUT_MS, holds.hold);
  const hold = await holds.merge(survey.hold);
  const from = node.state.clusterVersion;
  const to = commonVersion(survey);
  if (!established || to === null || to <= from || holdsAt(hold, from)) return;
  if (wouldWidenEpochs(node.state, to)) return;
  const asked = new Set(survey.members.map(({ id }) => id));
  if (node.raftStatus().members.some(({ id }) => !asked.has(id))) return;
  await node.propose({ type: 'raiseVersion', to }, { deadlineMs: WRITE_DEADLINE_MS, inTerm: term });
  logger.info({ from, to }, 'raised the cluster version');
}

/** Whether rising to this version would switch to larger epochs before an operator has agreed to them. */
export function wouldWidenEpochs(state: StateView, clusterVersion: number): boolean {
  const risen = { clusterVersion };
  return hasNarrowEpochs(state) && hasFeature(risen, 'clockEpochs') && !hasFeature(risen, 'epochControl');
}
