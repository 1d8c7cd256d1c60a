import type { BrokerAction, MemberAction, OperatorAction, SimAction, TopologyAction } from './plan.ts';

const MEMBER_ACTIONS: ReadonlySet<string> = new Set<MemberAction['type']>([
  'kill',
  'crashAt',
  'stall',
  'slowDisk',
  'failDisk',
  'jumpWall',
  'snapshot',
  'flipBit',
  'burst',
  'wipe',
  'loseMember',
]);

const BROKER_ACTIONS: ReadonlySet<string> = new Set<BrokerAction['type']>([
  'restore',
  'clones',
  'loseTail',
  'slowReads',
  'mute',
  'loseAnswers',
  'refuseCopies',
  'lateAnswers',
  'otherBrokersReturn',
  'heardLate',
  'overload',
  'neverReached',
  'doubtfulReports',
  'inHandOver',
  'thinLink',
  'halfSnapshot',
  'restartLoop',
  'shutDown',
  'evict',
]);

const OPERATOR_ACTIONS: ReadonlySet<string> = new Set<OperatorAction['type']>([
  'reimport',
  'rename',
  'mode',
  'weigh',
  'pauseMoves',
  'cancelMoves',
  'handOver',
  'policy',
]);

const TOPOLOGY_ACTIONS: ReadonlySet<string> = new Set<TopologyAction['type']>([
  'center',
  'flap',
  'trickle',
  'trickleEntries',
  'raceSnapshots',
  'changeMembers',
  'silenceLearner',
  'crossSnapshots',
  'interruptSnapshot',
]);

export function isMemberAction(action: SimAction): action is MemberAction {
  return MEMBER_ACTIONS.has(action.type);
}

export function isBrokerAction(action: SimAction): action is BrokerAction {
  return BROKER_ACTIONS.has(action.type);
}

export function isOperatorAction(action: SimAction): action is OperatorAction {
  return OPERATOR_ACTIONS.has(action.type);
}

export function isTopologyAction(action: SimAction): action is TopologyAction {
  return TOPOLOGY_ACTIONS.has(action.type);
}
