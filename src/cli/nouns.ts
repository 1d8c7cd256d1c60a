import type { CliCommand } from './framework/command.ts';
import type { CliEnvironment } from './framework/environment.ts';

/**
 * The first word of a command line, such as `broker`. Only the noun that runs is loaded, so that a short
 * command starts fast.
 */
export interface Noun {
  readonly name: string;
  /** Its line in the help. A noun without one is hidden. */
  readonly summary?: string;
  /** Resolves with the function that gives the noun its verbs, or its options and action. */
  load(): Promise<(noun: CliCommand, environment: CliEnvironment) => void>;
}

/** Every noun but `serve`, which the binary adds. */
export const NOUNS: readonly Noun[] = [
  {
    name: 'cluster',
    summary: 'show the state of the whole cluster',
    load: async () => (await import('./commands/cluster/command.ts')).defineCluster,
  },
  {
    name: 'raft',
    summary: 'show and manage the Raft group',
    load: async () => (await import('./commands/cluster/raft.ts')).defineRaft,
  },
  {
    name: 'member',
    summary: 'show and change the members of the Raft group',
    load: async () => (await import('./commands/cluster/member.ts')).defineMember,
  },
  {
    name: 'broker',
    summary: 'list, drain, remove and run brokers',
    load: async () => (await import('./commands/broker/command.ts')).defineBroker,
  },
  {
    name: 'resource',
    summary: 'manage streams and caches',
    load: async () => (await import('./commands/resource/command.ts')).defineResource,
  },
  {
    name: 'stream',
    summary: 'manage streams',
    load: async () => (await import('./commands/resource/command.ts')).defineResource,
  },
  {
    name: 'cache',
    summary: 'manage caches',
    load: async () => (await import('./commands/resource/command.ts')).defineResource,
  },
  {
    name: 'apply',
    summary: 'create and alter streams and caches as a file describes them',
    load: async () => (await import('./commands/resource/apply.ts')).defineApply,
  },
  {
    name: 'shard',
    summary: 'show where shards are, and why',
    load: async () => (await import('./commands/shard/command.ts')).defineShard,
  },
  {
    name: 'resolve',
    summary: 'show the shard of a key, and who leads it',
    load: async () => (await import('./commands/shard/resolve.ts')).defineResolve,
  },
  {
    name: 'move',
    summary: 'list, start and cancel moves of shards',
    load: async () => (await import('./commands/placement/move.ts')).defineMove,
  },
  {
    name: 'placement',
    summary: 'show balance and plans, pause, and set the policy',
    load: async () => (await import('./commands/placement/command.ts')).definePlacement,
  },
  {
    name: 'history',
    summary: 'show what happened, why, and who asked',
    load: async () => (await import('./commands/history/command.ts')).defineHistory,
  },
  {
    name: 'watch',
    summary: 'print changes as JSON lines until interrupted',
    load: async () => (await import('./commands/history/watch.ts')).defineWatch,
  },
  {
    name: 'backup',
    summary: 'write or check a backup of the whole state',
    load: async () => (await import('./commands/backup/backup.ts')).defineBackup,
  },
  {
    name: 'restore',
    summary: 'make the first node of a new quorum from a backup',
    load: async () => (await import('./commands/backup/restore.ts')).defineRestore,
  },
  {
    name: 'recover',
    summary: 'make the last node of a lost quorum the first of a new one',
    load: async () => (await import('./commands/backup/restore.ts')).defineRecover,
  },
  {
    name: 'export',
    summary: 'print the cluster as a cluster file',
    load: async () => (await import('./commands/cluster/import-export.ts')).defineExport,
  },
  {
    name: 'import',
    summary: 'import a cluster file into an empty cluster',
    load: async () => (await import('./commands/cluster/import-export.ts')).defineImport,
  },
  {
    name: 'security',
    summary: 'manage certificates and tokens',
    load: async () => (await import('./commands/security/command.ts')).defineSecurity,
  },
  {
    name: 'audit',
    summary: 'show who did what',
    load: async () => (await import('./commands/history/audit.ts')).defineAudit,
  },
  {
    name: 'plan',
    summary: 'show what the planner would do with a cluster file, and why',
    load: async () => (await import('./commands/placement/offline.ts')).definePlan,
  },
  {
    name: 'simulate',
    summary: 'run passes over a cluster file until there is nothing left to do',
    load: async () => (await import('./commands/placement/offline.ts')).defineSimulate,
  },
  {
    name: 'console',
    summary: 'show a cluster file in a browser, without a cluster',
    load: async () => (await import('./commands/console/command.ts')).defineConsole,
  },
  {
    name: 'kafka',
    summary: "plan and run reassignments for Apache Kafka, through Kafka's own tools",
    load: async () => (await import('./commands/kafka/command.ts')).defineKafka,
  },
  {
    name: 'doctor',
    summary: 'check the data directory of a stopped node or broker, without changing it',
    load: async () => (await import('./commands/cluster/doctor.ts')).defineDoctor,
  },
  {
    name: 'profile',
    summary: 'save and choose the endpoints and credentials of clusters',
    load: async () => (await import('./commands/security/profile.ts')).defineProfile,
  },
  {
    name: 'dev',
    summary: 'run a cluster on this machine and watch it being balanced',
    load: async () => (await import('./dev/command.ts')).defineDev,
  },
  {
    name: 'version',
    summary: 'print the version of this program and of every node',
    load: async () => (await import('./commands/version.ts')).defineVersion,
  },
  {
    name: 'completion',
    summary: 'print a script that completes commands, options and names',
    load: async () => (await import('./commands/completion/command.ts')).defineCompletion,
  },
  {
    name: '__complete',
    load: async () => (await import('./commands/completion/candidates.ts')).defineCandidates,
  },
];
