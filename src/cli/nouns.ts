import type { CliCommand } from './framework/command.ts';
import type { CliEnvironment } from './framework/environment.ts';

/** The headings under which the help lists the nouns, one for each kind of task. */
export const NOUN_GROUPS = {
  run: 'Run a cluster:',
  observe: 'See what happens:',
  resources: 'Manage streams, caches and services:',
  placement: 'Manage brokers, workers and moves:',
  offline: 'Plan without a cluster:',
  nodes: 'Manage the nodes:',
  recovery: 'Back up and recover:',
  program: 'Set up this program:',
} as const;

/**
 * The first word of a command line, such as `broker`. Only the noun that runs is loaded, so that a short
 * command starts fast.
 */
export interface Noun {
  readonly name: string;
  /** The heading under which the help lists the noun. By default it stands with those that run a cluster. */
  readonly group?: keyof typeof NOUN_GROUPS;
  /** The noun's line in the help. A noun without one is hidden. */
  readonly summary?: string;
  /** Resolves with the function that gives the noun its verbs, or its options and action. */
  load(): Promise<(noun: CliCommand, environment: CliEnvironment) => void>;
}

/** Every noun but `serve`, which the binary adds. The help lists them in this order. */
export const NOUNS: readonly Noun[] = [
  {
    name: 'dev',
    group: 'run',
    summary: 'run a cluster on this machine and watch it being balanced',
    load: async () => (await import('./dev/command.ts')).defineDev,
  },
  {
    name: 'sidecar',
    group: 'run',
    summary: 'make an HTTP server in any language a sharded service',
    load: async () => (await import('./commands/sidecar.ts')).defineSidecar,
  },
  {
    name: 'cluster',
    group: 'observe',
    summary: 'show the state of the whole cluster',
    load: async () => (await import('./commands/cluster/command.ts')).defineCluster,
  },
  {
    name: 'shard',
    group: 'observe',
    summary: 'show where shards are, and why',
    load: async () => (await import('./commands/shard/command.ts')).defineShard,
  },
  {
    name: 'resolve',
    group: 'observe',
    summary: 'show the shard of a key, and who leads it',
    load: async () => (await import('./commands/shard/resolve.ts')).defineResolve,
  },
  {
    name: 'history',
    group: 'observe',
    summary: 'show what happened, why, and who asked',
    load: async () => (await import('./commands/history/command.ts')).defineHistory,
  },
  {
    name: 'watch',
    group: 'observe',
    summary: 'print changes as JSON lines until interrupted',
    load: async () => (await import('./commands/history/watch.ts')).defineWatch,
  },
  {
    name: 'audit',
    group: 'observe',
    summary: 'show who did what',
    load: async () => (await import('./commands/history/audit.ts')).defineAudit,
  },
  {
    name: 'resource',
    group: 'resources',
    summary: 'manage streams and caches, also those of services',
    load: async () => (await import('./commands/resource/command.ts')).defineResource,
  },
  {
    name: 'stream',
    group: 'resources',
    summary: 'manage streams',
    load: async () => (await import('./commands/resource/command.ts')).defineResource,
  },
  {
    name: 'cache',
    group: 'resources',
    summary: 'manage caches',
    load: async () => (await import('./commands/resource/command.ts')).defineResource,
  },
  {
    name: 'apply',
    group: 'resources',
    summary: 'create and alter resources, and set the policy, as files describe them',
    load: async () => (await import('./commands/resource/apply.ts')).defineApply,
  },
  {
    name: 'broker',
    group: 'placement',
    summary: 'list, drain and remove brokers and workers, and run a broker',
    load: async () => (await import('./commands/broker/command.ts')).defineBroker,
  },
  {
    name: 'placement',
    group: 'placement',
    summary: 'show balance and plans, pause, and set the policy',
    load: async () => (await import('./commands/placement/command.ts')).definePlacement,
  },
  {
    name: 'move',
    group: 'placement',
    summary: 'list, start and cancel moves of shards',
    load: async () => (await import('./commands/placement/move.ts')).defineMove,
  },
  {
    name: 'plan',
    group: 'offline',
    summary: 'show what the planner would do with a cluster file, and why',
    load: async () => (await import('./commands/placement/offline.ts')).definePlan,
  },
  {
    name: 'simulate',
    group: 'offline',
    summary: 'run passes over a cluster file until there is nothing left to do',
    load: async () => (await import('./commands/placement/offline.ts')).defineSimulate,
  },
  {
    name: 'console',
    group: 'offline',
    summary: 'show a cluster file in a browser, without a cluster',
    load: async () => (await import('./commands/console/command.ts')).defineConsole,
  },
  {
    name: 'kafka',
    group: 'offline',
    summary: 'plan and run reassignments for Apache Kafka',
    load: async () => (await import('./commands/kafka/command.ts')).defineKafka,
  },
  {
    name: 'member',
    group: 'nodes',
    summary: 'show and change the members of the Raft group',
    load: async () => (await import('./commands/cluster/member.ts')).defineMember,
  },
  {
    name: 'raft',
    group: 'nodes',
    summary: 'show and manage the Raft group',
    load: async () => (await import('./commands/cluster/raft.ts')).defineRaft,
  },
  {
    name: 'security',
    group: 'nodes',
    summary: 'manage certificates and tokens',
    load: async () => (await import('./commands/security/command.ts')).defineSecurity,
  },
  {
    name: 'backup',
    group: 'recovery',
    summary: 'write or check a backup of the whole state',
    load: async () => (await import('./commands/backup/backup.ts')).defineBackup,
  },
  {
    name: 'restore',
    group: 'recovery',
    summary: 'make the first node of a new quorum from a backup',
    load: async () => (await import('./commands/backup/restore.ts')).defineRestore,
  },
  {
    name: 'recover',
    group: 'recovery',
    summary: 'make the last node of a lost quorum the first of a new one',
    load: async () => (await import('./commands/backup/restore.ts')).defineRecover,
  },
  {
    name: 'export',
    group: 'recovery',
    summary: 'print the cluster as a cluster file',
    load: async () => (await import('./commands/cluster/import-export.ts')).defineExport,
  },
  {
    name: 'import',
    group: 'recovery',
    summary: 'import a cluster file into an empty cluster',
    load: async () => (await import('./commands/cluster/import-export.ts')).defineImport,
  },
  {
    name: 'doctor',
    group: 'recovery',
    summary: 'check the data directory of a stopped node or broker, without changing it',
    load: async () => (await import('./commands/cluster/doctor.ts')).defineDoctor,
  },
  {
    name: 'profile',
    group: 'program',
    summary: 'save and choose the endpoints and credentials of clusters',
    load: async () => (await import('./commands/security/profile.ts')).defineProfile,
  },
  {
    name: 'completion',
    group: 'program',
    summary: 'print a script that completes commands, options and names',
    load: async () => (await import('./commands/completion/command.ts')).defineCompletion,
  },
  {
    name: 'version',
    group: 'program',
    summary: 'print the version of this program and of every node',
    load: async () => (await import('./commands/version.ts')).defineVersion,
  },
  {
    name: '__complete',
    group: 'program',
    load: async () => (await import('./commands/completion/candidates.ts')).defineCandidates,
  },
];
