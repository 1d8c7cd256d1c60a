// The list of the acts that an operator cannot undo. The CLI asks before each of them, the nodes use
// the list to guard protected resources, and the console and the manual show it.
import { resourceKey } from './fields/names.ts';
import type { Resource } from './resource/resource.ts';

interface FinalActRow {
  /** The act, in words that complete the sentence "a protected resource refuses to …". */
  readonly act: string;
  readonly commands: string;
  /** What is lost for good through the act. */
  readonly cost: string;
  /** Whether a protected resource refuses the act. */
  readonly isGuarded?: true;
}

export const FINAL_ACTS = {
  delete: {
    act: 'be deleted',
    commands: '`resource delete NAME`',
    cost: 'its records',
    isGuarded: true,
  },
  deleteMany: {
    act: 'be deleted',
    commands: '`resource delete --selector` or `--all`, `apply --prune`',
    cost: 'their records',
    isGuarded: true,
  },
  endExclusivity: {
    act: 'give up exclusive owners',
    commands: '`resource alter --no-exclusive`, and `exclusive: false` in `apply` or `import`',
    cost: 'a shard may have two owners from then on',
    isGuarded: true,
  },
  addShards: {
    act: 'get more shards',
    commands: '`resource alter --shards`, `apply`',
    cost: 'some keys belong to other shards, and the number cannot be lowered',
  },
  abandon: {
    act: 'abandon a shard',
    commands: '`shard abandon`',
    cost: 'all records of the shard',
    isGuarded: true,
  },
  adopt: {
    act: 'adopt a copy that is behind',
    commands: '`shard adopt`',
    cost: 'the records that the copy lacks',
    isGuarded: true,
  },
  discardUnsaved: {
    act: 'discard unsaved keys',
    commands: '`shard discard-unsaved`',
    cost: 'the changes that the worker cannot save',
    isGuarded: true,
  },
  overwrite: {
    act: 'be replaced by an import',
    commands: '`import --overwrite`',
    cost: 'the policy and the settings',
    isGuarded: true,
  },
  discardRecords: {
    act: 'be replaced by an import',
    commands: '`import --overwrite --discard-records`',
    cost: 'all records of the cluster',
    isGuarded: true,
  },
  deleteKept: {
    act: 'delete kept copies',
    commands: '`broker delete-kept`',
    cost: 'the records that only those copies have',
  },
  dismiss: {
    act: 'dismiss records',
    commands: '`broker dismiss`',
    cost: 'the findings that name them',
  },
  removeBroker: {
    act: 'remove a broker',
    commands: '`broker remove BROKER`',
    cost: 'its settings, and the finding that names its kept copies',
  },
  removeBrokers: {
    act: 'remove brokers',
    commands: '`broker remove --down`',
    cost: 'their settings',
  },
  removeMember: {
    act: 'remove a member',
    commands: '`member remove`',
    cost: 'it returns only with an empty data directory',
  },
  revokeToken: {
    act: 'revoke a token',
    commands: '`security token revoke`',
    cost: 'the token',
  },
  raiseVersion: {
    act: 'raise the cluster version',
    commands: '`cluster version raise` and `release`',
    cost: 'no node can go back to an older release',
  },
  raiseEpochs: {
    act: 'raise epochs',
    commands: '`cluster epochs widen` and `raise`',
    cost: 'epochs never fall again',
  },
} as const satisfies Record<string, FinalActRow>;

export type FinalAct = keyof typeof FINAL_ACTS;

export function finalActRow(act: FinalAct): FinalActRow {
  return FINAL_ACTS[act];
}

/** Returns what a protected resource refuses to do. */
export function guardedActs(): string[] {
  const rows: readonly FinalActRow[] = Object.values(FINAL_ACTS);
  return [...new Set(rows.flatMap(({ act, isGuarded }) => (isGuarded ? act : [])))];
}

/** Returns the acts that cannot be undone in a change of a resource's settings. */
export function findFinalActs(before: Resource, after: Resource): FinalAct[] {
  const acts: FinalAct[] = [];
  if (before.exclusive !== false && after.exclusive === false) acts.push('endExclusivity');
  if (after.shards > before.shards) acts.push('addShards');
  return acts;
}

/** Returns why the resource refuses the act, or `null`. */
export function protectionProblem(resource: Resource | undefined, act: FinalAct): string | null {
  if (resource?.protected !== true || finalActRow(act).isGuarded !== true) return null;
  const key = resourceKey(resource);
  return `${key} is protected: run \`evenkeel resource unprotect ${key}\` first`;
}
