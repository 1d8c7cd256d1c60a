import {
  ConfigurationRefusal,
  encodeConfiguration,
  isJoint,
  isVoter,
  leaveJoint,
  nextConfiguration,
  type ConfigurationChange,
} from './configuration.ts';
import type { CoreState } from './state.ts';
import { isQuorum } from './quorum.ts';
import { ownTermCommitted } from './replication.ts';
import { appendAsLeader, becomeFollower, syncProgress } from './roles.ts';
import type { Configuration, MemberId } from '../types.ts';

/**
 * Appends a membership change, which is in force from that moment on (paper, section 6). Only one change at a
 * time, and only after the no-op of this term is committed (hazard 27).
 * @returns the index of the change's entry
 * @throws ConfigurationRefusal if the change is not allowed now
 */
export function proposeChange(core: CoreState, changes: readonly ConfigurationChange[]): number {
  const { log } = core;
  if (core.role !== 'leader') throw new ConfigurationRefusal('this member is not the leader');
  if (!ownTermCommitted(core)) throw new ConfigurationRefusal('the no-op of this term is not committed yet');
  if (isChanging(core)) {
    throw new ConfigurationRefusal(
      `the membership change at entry ${log.configurationIndex} is not finished`,
    );
  }
  if (core.transfer !== null)
    throw new ConfigurationRefusal(`a leadership transfer to ${core.transfer.to} is under way`);
  for (const change of changes) checkChange(core, change);
  const next = nextConfiguration(log.configuration, changes);
  checkVotersReachable(core, next);
  return appendConfiguration(core, next);
}

function isChanging({ log }: CoreState): boolean {
  return log.configurationIndex > log.commitIndex || isJoint(log.configuration);
}

function checkChange(core: CoreState, change: ConfigurationChange): void {
  const { type, id, record } = change;
  const { configuration } = core.log;
  const before = Object.hasOwn(configuration.members, id) ? configuration.members[id] : undefined;
  const joins = type === 'addLearner' && record !== undefined;
  if (before === undefined && type !== 'addVoter' && !joins)
    throw new ConfigurationRefusal(`${id} is not a member`);
  if (type !== 'addLearner' && record !== undefined && record.directory !== before?.directory)
    throw new ConfigurationRefusal(`${id} has another data directory: it must start as a learner`);
  if (type !== 'addVoter' || isVoter(configuration, id)) return;
  const obstacle = promotionObstacle(core, id);
  if (obstacle !== null) throw new ConfigurationRefusal(obstacle);
}

/**
 * Why a member may not become a voter now, or null. A new voter must be a learner that has caught up: a voter
 * without the log could block every commit (thesis, section 4.2.1; hazard 29).
 */
function promotionObstacle(core: CoreState, id: MemberId): string | null {
  const { configuration, commitIndex } = core.log;
  if (!configuration.learners.includes(id)) return `${id} must be a learner before it becomes a voter`;
  const progress = core.progress.get(id);
  const match = progress?.state === 'replicate' ? progress.match : 0;
  if (match < core.commitAtHeartbeat)
    return `${id} has ${match} of ${commitIndex} committed entries: it must catch up first`;
  return isReached(core, id) ? null : `${id} does not respond: restart it or check its network`;
}

/** Makes a voter of a learner that was added for it, as soon as it has caught up. */
export function promoteLearner(core: CoreState): void {
  const { learners, members } = core.log.configuration;
  if (learners.length === 0 || isChanging(core) || !ownTermCommitted(core) || core.transfer !== null) return;
  const id = learners.find(
    (each) => members[each]?.promote === true && promotionObstacle(core, each) === null,
  );
  if (id === undefined) return;
  const next = nextConfiguration(core.log.configuration, [{ type: 'addVoter', id }]);
  if (reachesQuorum(core, next)) appendConfiguration(core, next);
}

/** The new voters must include a reachable quorum: without one nothing commits, not even a change back. */
function checkVotersReachable(core: CoreState, next: Configuration): void {
  if (reachesQuorum(core, next)) return;
  const silent = next.voters.filter((id) => !isReached(core, id));
  throw new ConfigurationRefusal(
    `the new voters ${silent.join(' and ')} cannot be reached: without them nothing would commit`,
  );
}

function reachesQuorum(core: CoreState, configuration: Configuration): boolean {
  return isQuorum(configuration, (id) => isReached(core, id));
}

/** Whether the member is connected, and has replied within the last election timeout. */
export function isReached(core: CoreState, id: MemberId): boolean {
  if (id === core.id) return true;
  return core.progress.get(id)?.isActive(core.limits) === true && !core.downPeers.has(id);
}

export function appendConfiguration(core: CoreState, configuration: Configuration): number {
  const index = appendAsLeader(core, 'config', [encodeConfiguration(configuration)]);
  syncProgress(core);
  core.commitMayAdvance = true;
  return index;
}

/** Leaves a joint configuration as soon as it is committed. */
export function finishChange(core: CoreState): void {
  const { log } = core;
  if (log.configurationIndex <= log.commitIndex && isJoint(log.configuration)) {
    appendConfiguration(core, leaveJoint(log.configuration));
  }
}

/** A leader steps down once its removal is committed and its peers know of the commit (paper, section 6). */
export function leaveIfRemoved(core: CoreState): void {
  const { log } = core;
  if (core.role !== 'leader' || log.configurationIndex > log.commitIndex) return;
  if (!isVoter(log.configuration, core.id)) becomeFollower(core, core.term, null);
}
