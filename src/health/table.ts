// Each check of `cluster health` has one entry here, and one section in docs/guides/health.md.
import { counted } from '../platform/text/counted.ts';

/**
 * What it means that a check fails, the worst first.
 *
 * - `outage`: clients are affected now
 * - `risk`: clients are served, but records or the next failure are not covered
 * - `planned`: work that an operator has asked for is under way, or waits
 */
export const SEVERITIES = ['outage', 'risk', 'planned'] as const;

/** The views of the console that a check can lead to. */
export const VIEWS = [
  'nodes',
  'affected',
  'unhealthy',
  'brokers',
  'workers',
  'load',
  'balance',
  'plan',
] as const;

export interface CheckRow {
  /** What a failure is called. A function gets the number of shards that the failure is about. */
  readonly title: string | ((shards: number) => string);
  /** What the check is called if it passes with a note, where `title` would be untrue then. */
  readonly noteTitle?: string;
  readonly severity: (typeof SEVERITIES)[number];
  /** A read-only command that shows more about the problem. */
  readonly command: string;
  readonly view?: (typeof VIEWS)[number];
  /** The shipped alerts that fire while it fails, or else for its note. */
  readonly alerts: readonly string[];
  /** Whether a scrape runs the check. The results of all others can be read from other metrics. */
  readonly isScraped?: true;
}

const STATUS = 'evenkeel cluster status';
const SHARDS = 'evenkeel shard list --unhealthy';
const BROKERS = 'evenkeel broker list';
const PLACEMENT = 'evenkeel placement status';
const PLAN = 'evenkeel placement plan';

/** Every check of `cluster health`. */
export const CHECKS = {
  // This check appears only for limited credentials.
  scope: {
    title: 'Your credentials cover no resource',
    severity: 'planned',
    command: 'evenkeel resource list',
    // It describes the credentials of the caller, and not the cluster.
    alerts: [],
  },
  // These checks are about the nodes.
  leader: {
    title: 'The nodes have no leader',
    severity: 'outage',
    command: STATUS,
    view: 'nodes',
    alerts: ['EvenkeelNoLeader', 'EvenkeelClusterDown', 'EvenkeelLeaderFlapping'],
  },
  twins: {
    title: 'Two clusters have the same id',
    severity: 'outage',
    command: STATUS,
    view: 'nodes',
    alerts: ['EvenkeelTwinCluster'],
    isScraped: true,
  },
  members: {
    title: 'A node needs attention',
    severity: 'risk',
    command: STATUS,
    view: 'nodes',
    alerts: ['EvenkeelNodeDown', 'EvenkeelNodeBehind', 'EvenkeelMemberNotScraped'],
  },
  directories: {
    title: "A node's data directory needs attention",
    severity: 'risk',
    command: STATUS,
    view: 'nodes',
    alerts: ['EvenkeelMemberLost'],
  },
  disks: {
    title: "A node's disk needs attention",
    severity: 'risk',
    command: STATUS,
    view: 'nodes',
    alerts: ['EvenkeelDiskNearlyFull', 'EvenkeelDiskSlow', 'EvenkeelFilesLost'],
  },
  cpu: {
    title: 'The nodes lack CPU',
    severity: 'risk',
    command: STATUS,
    view: 'nodes',
    alerts: ['EvenkeelNodeLacksCpu'],
  },
  configuration: {
    title: "The nodes' settings differ",
    severity: 'risk',
    command: STATUS,
    view: 'nodes',
    // The nodes compare their settings only when health is asked.
    alerts: [],
  },
  clocks: {
    title: "The nodes' clocks differ",
    severity: 'risk',
    command: STATUS,
    view: 'nodes',
    alerts: ['EvenkeelClockDiffers'],
  },
  hashes: {
    title: 'The nodes disagree about the state',
    severity: 'risk',
    command: STATUS,
    view: 'nodes',
    alerts: ['EvenkeelStatesDiffer'],
    isScraped: true,
  },
  stateSize: {
    title: 'The state is near its limit',
    severity: 'risk',
    command: STATUS,
    alerts: ['EvenkeelStateNearlyFull'],
  },
  certificates: {
    title: 'A certificate needs attention',
    severity: 'risk',
    command: STATUS,
    view: 'nodes',
    alerts: [
      'EvenkeelCertificateExpiresSoon',
      'EvenkeelCertificateExpiresNow',
      'EvenkeelCertificateFilesUnusable',
      'EvenkeelBrokerCertificateExpiresSoon',
      'EvenkeelBrokerCertificateExpiresNow',
    ],
  },
  tokens: {
    title: 'A token needs attention',
    severity: 'risk',
    command: 'evenkeel security token list',
    alerts: ['EvenkeelTokenExpiresSoon'],
    isScraped: true,
  },
  versions: {
    title: 'An upgrade is not finished',
    severity: 'planned',
    command: 'evenkeel cluster version',
    view: 'nodes',
    alerts: [],
  },
  epochs: {
    title: 'Epochs stay small until you agree',
    severity: 'planned',
    command: 'evenkeel cluster epochs',
    view: 'nodes',
    alerts: [],
  },
  // These checks are about the records.
  history: {
    title: 'Brokers know a newer history than the nodes',
    severity: 'outage',
    command: BROKERS,
    view: 'brokers',
    alerts: ['EvenkeelBrokersRefused'],
  },
  restore: {
    title: 'The restore is not finished',
    severity: 'outage',
    command: SHARDS,
    view: 'unhealthy',
    alerts: ['EvenkeelRestoreUnfinished'],
    isScraped: true,
  },
  kept: {
    title: 'Some records are set aside',
    severity: 'risk',
    command: BROKERS,
    view: 'brokers',
    alerts: ['EvenkeelRecordsKeptAside'],
  },
  leaders: {
    title: (n) => `${counted(n, 'shard is', 'shards are')} not served`,
    severity: 'outage',
    command: SHARDS,
    view: 'affected',
    alerts: ['EvenkeelShardsUnserved', 'EvenkeelShardsInDoubt', 'EvenkeelHandOverStuck'],
  },
  appends: {
    title: (n) => `${counted(n, 'shard refuses', 'shards refuse')} appends`,
    severity: 'outage',
    command: SHARDS,
    view: 'affected',
    alerts: ['EvenkeelBelowMinInSync', 'EvenkeelAppendsStall'],
  },
  copies: {
    title: (n) => `${counted(n, 'shard lacks', 'shards lack')} a copy`,
    severity: 'risk',
    command: SHARDS,
    view: 'unhealthy',
    alerts: ['EvenkeelUnderReplicated'],
  },
  lag: {
    title: 'Copies fall further behind',
    severity: 'risk',
    command: SHARDS,
    view: 'unhealthy',
    alerts: ['EvenkeelCopiesLoseGround'],
    isScraped: true,
  },
  // These checks are about the brokers.
  brokers: {
    title: 'Not every broker is up',
    severity: 'risk',
    command: BROKERS,
    view: 'brokers',
    alerts: ['EvenkeelBrokerDown'],
  },
  links: {
    title: 'Brokers cannot reach each other',
    noteTitle: 'Brokers that share no shard cannot reach each other',
    severity: 'risk',
    command: BROKERS,
    view: 'brokers',
    alerts: ['EvenkeelBrokerUnreachable', 'EvenkeelBrokerLinkBroken'],
  },
  followers: {
    title: 'Appends wait for a slow broker',
    severity: 'risk',
    command: BROKERS,
    view: 'brokers',
    alerts: ['EvenkeelFollowerSlow'],
  },
  names: {
    title: 'A zone or an id may be a mistake',
    severity: 'risk',
    command: BROKERS,
    view: 'brokers',
    alerts: [],
  },
  evicted: {
    title: 'A broker is evicted',
    severity: 'risk',
    command: BROKERS,
    view: 'brokers',
    alerts: ['EvenkeelBrokerEvicted'],
  },
  unresponsive: {
    title: 'A broker does not respond',
    severity: 'outage',
    command: BROKERS,
    view: 'brokers',
    alerts: ['EvenkeelBrokerUnresponsive'],
    isScraped: true,
  },
  workers: {
    title: 'Workers have crashed, or their handlers fail',
    severity: 'risk',
    command: BROKERS,
    view: 'workers',
    alerts: ['EvenkeelWorkersFail'],
    isScraped: true,
  },
  addresses: {
    title: 'Workers share an address',
    severity: 'outage',
    command: BROKERS,
    view: 'workers',
    alerts: ['EvenkeelWorkersShareAddress'],
    isScraped: true,
  },
  crashes: {
    title: 'Workers keep crashing',
    severity: 'risk',
    command: BROKERS,
    view: 'workers',
    alerts: ['EvenkeelWorkersCrash'],
    isScraped: true,
  },
  requests: {
    title: 'Requests fail',
    noteTitle: 'A worker has had trouble with its store',
    severity: 'outage',
    command: BROKERS,
    view: 'workers',
    alerts: ['EvenkeelRequestsFail'],
    isScraped: true,
  },
  outliers: {
    title: 'A worker does far worse than its peers',
    severity: 'risk',
    command: BROKERS,
    view: 'workers',
    alerts: ['EvenkeelWorkerOutlier'],
  },
  alarms: {
    title: 'Alarms are overdue',
    noteTitle: 'Alarms fail, but none is overdue',
    severity: 'risk',
    command: BROKERS,
    view: 'workers',
    alerts: ['EvenkeelAlarmsOverdue'],
    isScraped: true,
  },
  storage: {
    title: "A broker's disk is slow, has failed, or was just full",
    noteTitle: 'A broker checks its records',
    severity: 'risk',
    command: BROKERS,
    view: 'brokers',
    alerts: ['EvenkeelBrokerDiskUnhealthy'],
  },
  space: {
    title: 'A broker is short of disk space',
    severity: 'risk',
    command: BROKERS,
    view: 'brokers',
    alerts: ['EvenkeelBrokerDiskLow', 'EvenkeelBrokerDiskFull'],
  },
  stopping: {
    title: 'A broker is stopping',
    severity: 'planned',
    command: BROKERS,
    view: 'brokers',
    alerts: [],
  },
  modes: {
    title: 'A broker in maintenance cannot stop yet',
    noteTitle: 'A broker is draining, cordoned, damped or in maintenance',
    severity: 'risk',
    command: BROKERS,
    view: 'brokers',
    // Nothing is harmed while the broker runs, and other alerts cover its stop.
    alerts: [],
  },
  settings: {
    title: 'A broker is over its cap',
    severity: 'risk',
    command: BROKERS,
    view: 'brokers',
    alerts: ['EvenkeelBrokerOverCap'],
  },
  deploy: {
    title: 'A deploy is under way',
    severity: 'planned',
    command: BROKERS,
    view: 'workers',
    alerts: [],
  },
  load: {
    title: 'A broker is hot',
    severity: 'risk',
    command: 'evenkeel placement levels --by load',
    view: 'load',
    alerts: ['EvenkeelBrokerOverloaded'],
  },
  // These checks are about placement.
  moves: {
    title: 'Moves keep failing',
    severity: 'risk',
    command: 'evenkeel move list',
    view: 'plan',
    alerts: ['EvenkeelMovesFail', 'EvenkeelDrainFailing'],
    isScraped: true,
  },
  paused: {
    title: 'Placement is paused',
    severity: 'planned',
    command: PLACEMENT,
    view: 'plan',
    alerts: ['EvenkeelLeftPaused'],
  },
  stops: {
    title: 'Some moves are paused',
    noteTitle: 'Some moves are paused or cancelled',
    severity: 'planned',
    command: PLACEMENT,
    view: 'plan',
    alerts: ['EvenkeelNeededMovesStopped'],
  },
  placement: {
    title: 'Shards cannot be placed or moved',
    severity: 'risk',
    command: PLACEMENT,
    view: 'plan',
    alerts: ['EvenkeelPlacementBlocked', 'EvenkeelDrainStalled'],
    isScraped: true,
  },
  zones: {
    title: 'Copies are in too few zones',
    noteTitle: 'The zones are uneven',
    severity: 'risk',
    command: PLAN,
    view: 'plan',
    alerts: ['EvenkeelZonePolicyBroken'],
    isScraped: true,
  },
  constraints: {
    title: 'Constraints are not met',
    severity: 'risk',
    command: PLAN,
    view: 'plan',
    alerts: ['EvenkeelConstraintsUnmet'],
    isScraped: true,
  },
} as const satisfies Readonly<Record<string, CheckRow>>;

export type CheckName = keyof typeof CHECKS;

/** The checks of the replicated state that every cluster has. They are "unknown" while that state may be out of date. */
export const STATE_CHECKS: readonly CheckName[] = [
  'leaders',
  'copies',
  'brokers',
  'moves',
  'paused',
  'placement',
];

/** Returns the anchor of a check's section in docs/guides/health.md. */
export function sectionOf(name: CheckName): string {
  return name.toLowerCase();
}
