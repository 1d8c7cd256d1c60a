import {
  alteredCopies,
  compareStrings,
  findFinalActs,
  hasFeature,
  hasFixedShards,
  isService,
  lacksMinimum,
  mayHold,
  patchLabels,
  protectionProblem,
  resourceKey,
  resourceRow,
  resourceSettings,
  SAFE_MIN_IN_SYNC,
  type Broker,
  type FinalAct,
  type Resource,
} from '../../placement/model/index.ts';
import { noneNamed } from '../errors.ts';
import { type ResourceRow, type StateView, canonicalValue } from '../state/index.ts';
import { MAX_RESOURCE_CHANGES, MAX_RESOURCES, MAX_SHARDS } from './limits.ts';
import { quote } from './names.ts';
import { invalid, over, type Refusal } from './problem.ts';
import { selects } from './selector.ts';
import type { CommandOf, Selection, ResourcePatch } from './types.ts';
import { idleRulesProblem } from './placement-rules.ts';
import { resourceProblem } from './validate.ts';
import { workerResourceProblem } from './worker-resources.ts';

type OfOne = CommandOf<'createResource' | 'alterResource' | 'deleteResource'>;
type OfMany = CommandOf<'alterResources' | 'deleteResources' | 'applyResources'>;
type Steps<T> = Generator<void, T, void>;

const NO_RULES = '';

/** The commands that create, alter or delete resources. */
export type ResourceCommand = OfOne | OfMany;

/** What `resourceChanges` reads of the state. */
export type ResourceState = Pick<StateView, 'resources' | 'clusterVersion'> & {
  readonly brokers: ReadonlyMap<string, Broker>;
  readonly shardCount: number;
};

/**
 * Returns all that a command changes, sorted by resource, or why it is refused as a whole. A dry run shows this result,
 * and applying the entry writes it. It pauses after every resource; the state must not change meanwhile.
 */
export function* resourceChanges(
  state: ResourceState,
  command: ResourceCommand,
): Steps<ResourceChange[] | Refusal> {
  const changes =
    'unchangedSince' in command ? yield* changesOfMany(state, command) : changesOfOne(state, command);
  if ('code' in changes) return changes;
  const check = changeChecker(state);
  let resources = state.resources.size;
  let shards = state.shardCount;
  for (const [i, change] of changes.entries()) {
    if (i > 0) yield;
    const refusal = check(change);
    if (refusal !== null) return refusal;
    if (change.action === 'alter' && hasFeature(state, 'nextMinInSync'))
      changes[i] = { ...change, after: resourceRow(storedCopies(state, change.before, change.after)) };
    resources += Number(change.before === null) - Number(change.after === null);
    shards += (change.after?.shards ?? 0) - (change.before?.shards ?? 0);
  }
  return (
    overLimit('resources', resources, MAX_RESOURCES) ?? overLimit('shards', shards, MAX_SHARDS) ?? changes
  );
}

/** Nothing reads `nextMinInSync`, but a stored entry of version 9 must give the state that it gave when it was written. */
function storedCopies(state: ResourceState, before: Resource, after: Resource): Resource {
  const row = alteredCopies(before, after);
  if (hasFeature(state, 'plainMinimums') || !lacksMinimum(after)) return row;
  return after.replicationFactor > before.replicationFactor
    ? { ...row, nextMinInSync: SAFE_MIN_IN_SYNC }
    : after;
}

/** Returns the resource that a command names, if it exists at the expected revision. */
export function namedResource(
  { resources }: ResourceState,
  command: Omit<CommandOf<'deleteResource'>, 'type'>,
): ResourceRow | Refusal {
  const { kind, name, expectedRevision: expected } = command;
  const row = resources.get(resourceKey(command));
  if (row === undefined) return { code: 'not_found', message: noneNamed(kind, name) };
  if (expected === null || expected === row.revision) return row;
  return {
    code: 'conflict',
    message: `${resourceKey(row)} is at revision ${row.revision}, not ${expected}: read it again`,
  };
}

function changesOfOne(state: ResourceState, command: OfOne): ResourceChange[] | Refusal {
  if (command.type === 'createResource') {
    const key = resourceKey(command.resource);
    return state.resources.has(key)
      ? { code: 'already_exists', message: `${key} already exists` }
      : [creating(command.resource)];
  }
  const row = namedResource(state, command);
  if ('code' in row) return row;
  return [command.type === 'alterResource' ? altering(row, command) : deleting(row)];
}

function* changesOfMany(state: ResourceState, command: OfMany): Steps<ResourceChange[] | Refusal> {
  const changes = yield* command.type === 'applyResources'
    ? differences(state, command)
    : changesOfSelection(state, command);
  if ('code' in changes) return changes;
  if (changes.length > MAX_RESOURCE_CHANGES) {
    return over(
      `${changes.length} resources would change, at most ${MAX_RESOURCE_CHANGES} can at once: select fewer`,
    );
  }
  changes.sort((a, b) => compareStrings(keyOfChange(a), keyOfChange(b)));
  const since = command.unchangedSince ?? Infinity;
  const newer = changes.find(({ before }) => before !== null && before.revision > since);
  if (newer === undefined) return changes;
  return {
    code: 'conflict',
    message: `${keyOfChange(newer)} was written after revision ${since}, so nothing was changed: look at it and try again`,
  };
}

function* changesOfSelection(
  state: ResourceState,
  command: CommandOf<'alterResources' | 'deleteResources'>,
): Steps<ResourceChange[] | Refusal> {
  const { kind, selector } = command.selection;
  const rows = yield* selectRows(state, command.selection);
  if (rows.length === 0) {
    const none = `no ${kind ?? 'resource'}`;
    return {
      code: 'not_found',
      message:
        selector === null ? `the cluster has ${none}` : `${none} has labels that fit ${quote(selector)}`,
    };
  }
  const changes: ResourceChange[] = [];
  for (const row of rows) {
    const change = command.type === 'alterResources' ? altering(row, command.patch) : deleting(row);
    if (!changesNothing(change)) changes.push(change);
    yield;
  }
  return changes;
}

function* differences(
  state: ResourceState,
  { resources, prune }: CommandOf<'applyResources'>,
): Steps<ResourceChange[] | Refusal> {
  const changes: ResourceChange[] = [];
  const listed = new Set<string>();
  for (const wanted of resources) {
    const key = resourceKey(wanted);
    if (listed.has(key)) return invalid(`${key} is listed twice: leave one of them out`);
    listed.add(key);
    const row = state.resources.get(key);
    const change = row === undefined ? creating(wanted) : replacing(row, wanted);
    if (!changesNothing(change)) changes.push(change);
    yield;
  }
  const others = prune === null ? [] : yield* selectRows(state, prune);
  return changes.concat(others.filter((row) => !listed.has(resourceKey(row))).map(deleting));
}

function* selectRows({ resources }: ResourceState, selection: Selection): Steps<ResourceRow[]> {
  const isSelected = selects(selection);
  const rows: ResourceRow[] = [];
  for (const row of resources.values()) {
    if (isSelected(row)) rows.push(row);
    yield;
  }
  return rows;
}

function overLimit(what: string, count: number, limit: number): Refusal | null {
  return count <= limit
    ? null
    : over(`the cluster would have ${count} ${what}, more than its limit of ${limit}`);
}

/** What a command does to one resource. */
export type ResourceChange =
  | { readonly action: 'create'; readonly before: null; readonly after: Resource }
  | { readonly action: 'alter'; readonly before: ResourceRow; readonly after: Resource }
  | { readonly action: 'delete'; readonly before: ResourceRow; readonly after: null };

export function creating(resource: Resource): ResourceChange {
  return { action: 'create', before: null, after: withoutUnused(resource) };
}

/** Changes the settings in the patch, and keeps the others. */
export function altering(before: ResourceRow, patch: ResourcePatch): ResourceChange {
  const labels = patchLabels(before.labels, patch.labels ?? {});
  return { action: 'alter', before, after: withoutUnused(Object.assign({}, before, patch, { labels })) };
}

/**
 * Gives a resource exactly these settings. Only `protected` and `exclusive` keep their values when omitted,
 * since an omission must not undo those. `completeResource` has filled in the other settings that guard records.
 */
export function replacing(before: ResourceRow, wanted: Resource): ResourceChange {
  const kept = Object.entries(before).filter(
    ([key]) => key === 'protected' || key === 'exclusive' || !Object.hasOwn(resourceSettings, key),
  );
  return { action: 'alter', before, after: withoutUnused({ ...Object.fromEntries(kept), ...wanted }) };
}

export function deleting(before: ResourceRow): ResourceChange {
  return { action: 'delete', before, after: null };
}

export function keyOfChange(change: ResourceChange): string {
  return resourceKey(change.action === 'delete' ? change.before : change.after);
}

export function deletedKeys(changes: readonly ResourceChange[]): Set<string> {
  return new Set(changes.filter(({ action }) => action === 'delete').map(keyOfChange));
}

export function countChanges(
  changes: readonly ResourceChange[],
): Record<'created' | 'altered' | 'deleted', number> {
  const count = (wanted: string): number => changes.filter(({ action }) => action === wanted).length;
  return { created: count('create'), altered: count('alter'), deleted: count('delete') };
}

/** Whether the change would leave the resource as it is. */
export function changesNothing({ before, after }: ResourceChange): boolean {
  return before !== null && after !== null && JSON.stringify(withoutUnused(before)) === JSON.stringify(after);
}

/**
 * Returns a function that says why a change is refused, or `null`. It does not check the limits of the
 * cluster.
 */
export function changeChecker(state: ResourceState): (change: ResourceChange) => Refusal | null {
  const { brokers } = state;
  // Accepted rules are remembered, since many resources have the same rules and each check reads every
  // broker.
  let accepted: Set<string> | undefined;
  let fixed: readonly Broker[] | undefined;
  return (change) => {
    const key = keyOfChange(change);
    if (change.action === 'delete') return protectionRefusal(change.before, 'delete');
    const { before, after } = change;
    if (before !== null && after.shards < before.shards)
      return invalid(`${key} has ${before.shards} shards: the number can only grow`);
    if (before !== null && after.shards > before.shards) {
      const refusal = growthRefusal(before, after, (fixed ??= fixedBrokers(state)));
      if (refusal !== null) return refusal;
    }
    if (before !== null && after.durable !== before.durable)
      return invalid(
        `${key} has durable: ${before.durable}, which cannot change: delete it and create it again`,
      );
    if (before?.exclusive === false && after.exclusive !== false) {
      const why = 'an owner that the cluster has given up may still serve without a lease';
      return {
        code: 'refused',
        message: `${key} cannot become exclusive again: ${why}. Create another resource`,
      };
    }
    const acts = before !== null && hasFeature(state, 'finalExclusivity') ? findFinalActs(before, after) : [];
    const [protection] = acts.flatMap((act) => protectionRefusal(before ?? undefined, act) ?? []);
    if (protection !== undefined) return protection;
    const problem = resourceProblem(after);
    const ofWorkers = workerResourceProblem(before, after);
    if (problem === null && ofWorkers !== null) return invalid(ofWorkers);
    const rules = rulesText(after);
    if (problem !== null || rules === NO_RULES) return problem;
    if (accepted?.has(rules) === true || rules === rulesText(before ?? {})) return null;
    // A resource for workers is not checked against the brokers, since its workers cannot register before it
    // exists.
    const idle = isService(after) ? null : idleRulesProblem(after, [...brokers.values()]);
    if (idle !== null) return invalid(`${key}: ${idle}`);
    (accepted ??= new Set()).add(rules);
    return null;
  };
}

/** Returns the brokers that cannot move data between shards. */
export function fixedBrokers(state: ResourceState): Broker[] {
  if (!hasFeature(state, 'fixedShards')) return [];
  return [...state.brokers.values()].filter((row) => row.lifecycle !== 'left' && hasFixedShards(row));
}

/** Refuses more shards if one of the `fixedBrokers` may have copies of the resource. */
export function growthRefusal(before: Resource, after: Resource, fixed: readonly Broker[]): Refusal | null {
  if (after.shards <= before.shards) return null;
  const [id] = fixed
    .flatMap((broker) => (mayHold(broker, before) || mayHold(broker, after) ? broker.id : []))
    .sort(compareStrings);
  if (id === undefined) return null;
  const why = `broker ${id} cannot move data between shards, so the keys that change their shard would be hidden`;
  return {
    code: 'refused',
    message: `${resourceKey(before)} cannot get more shards: ${why}. Create a larger resource, and copy the data`,
  };
}

/** Returns the refusal of a protected resource, or null. */
export function protectionRefusal(resource: Resource | undefined, act: FinalAct): Refusal | null {
  const message = protectionProblem(resource, act);
  return message === null ? null : { code: 'refused', message };
}

/**
 * Returns a resource in its canonical form: with ordered keys, and without the optional settings that are
 * switched off.
 */
function withoutUnused(resource: Resource): Resource {
  const row: { -readonly [K in keyof Resource]: Resource[K] } = resourceRow(resource);
  if (row.protected === false) delete row.protected;
  if (row.exclusive === true) delete row.exclusive;
  if (row.constraints === null) delete row.constraints;
  if (row.leaderZones === null) delete row.leaderZones;
  if (row.settleMs === null) delete row.settleMs;
  if (row.movesPerBroker === null) delete row.movesPerBroker;
  return row;
}

function rulesText({ constraints, leaderZones }: Partial<Resource>): string {
  if (!constraints && !leaderZones) return NO_RULES;
  return JSON.stringify(canonicalValue([constraints, leaderZones]));
}
