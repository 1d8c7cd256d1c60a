import { compareStrings, resourceKey, type Broker } from '../../placement/model/index.ts';
import { noneNamed } from '../errors.ts';
import type { ResourceRow, StateView } from '../state/index.ts';
import { MAX_RESOURCE_CHANGES, MAX_RESOURCES, MAX_SHARDS } from './limits.ts';
import { quote } from './names.ts';
import { invalid, over, type Refusal } from './problem.ts';
import {
  altering,
  changeChecker,
  changesNothing,
  creating,
  deleting,
  keyOfChange,
  replacing,
  type ResourceChange,
} from './resource-change.ts';
import { selects } from './selector.ts';
import type { CommandOf, Selection } from './types.ts';

type OfOne = CommandOf<'createResource' | 'alterResource' | 'deleteResource'>;
type OfMany = CommandOf<'alterResources' | 'deleteResources' | 'applyResources'>;
type Steps<T> = Generator<void, T, void>;

/** The commands that create, alter or delete resources. */
export type ResourceCommand = OfOne | OfMany;

/** What `resourceChanges` reads of the state. */
export type ResourceState = Pick<StateView, 'resources'> & {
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
  const check = changeChecker(state.brokers);
  let [resources, shards] = [state.resources.size, state.shardCount];
  for (const [i, change] of changes.entries()) {
    if (i > 0) yield;
    const refusal = check(change);
    if (refusal !== null) return refusal;
    resources += Number(change.before === null) - Number(change.after === null);
    shards += (change.after?.shards ?? 0) - (change.before?.shards ?? 0);
  }
  return (
    overLimit('resources', resources, MAX_RESOURCES) ?? overLimit('shards', shards, MAX_SHARDS) ?? changes
  );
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
  const rows = yield* selected(state, command.selection);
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
  const others = prune === null ? [] : yield* selected(state, prune);
  return changes.concat(others.filter((row) => !listed.has(resourceKey(row))).map(deleting));
}

function* selected({ resources }: ResourceState, selection: Selection): Steps<ResourceRow[]> {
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
