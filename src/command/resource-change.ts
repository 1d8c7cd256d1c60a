import {
  patched,
  patchLabels,
  resourceKey,
  resourceRow,
  resourceSettings,
  type Broker,
  type Resource,
} from '../../placement/model/index.ts';
import { canonicalValue, type ResourceRow } from '../state/index.ts';
import { idleRulesProblem } from './placement-rules.ts';
import { invalid, type Refusal } from './problem.ts';
import type { ResourcePatch } from './types.ts';
import { resourceProblem } from './validate.ts';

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
  return { action: 'alter', before, after: withoutUnused({ ...before, ...patch, labels }) };
}

/** Gives a resource exactly these settings. Only its protection stays unless it is named: nobody should lose that by an omission. */
export function replacing(before: ResourceRow, wanted: Resource): ResourceChange {
  const kept = Object.entries(before).filter(
    ([key]) => key === 'protected' || !Object.hasOwn(resourceSettings, key),
  );
  return { action: 'alter', before, after: withoutUnused({ ...Object.fromEntries(kept), ...wanted }) };
}

export function deleting(before: ResourceRow): ResourceChange {
  return { action: 'delete', before, after: null };
}

export function keyOfChange(change: ResourceChange): string {
  return resourceKey(change.action === 'delete' ? change.before : change.after);
}

export function countChanges(
  changes: readonly ResourceChange[],
): Record<'created' | 'altered' | 'deleted', number> {
  const count = (wanted: string): number => changes.filter(({ action }) => action === wanted).length;
  return { created: count('create'), altered: count('alter'), deleted: count('delete') };
}

/** Whether the resource would be as it is. */
export function changesNothing({ before, after }: ResourceChange): boolean {
  return before !== null && after !== null && JSON.stringify(withoutUnused(before)) === JSON.stringify(after);
}

/** Returns a function that says why a change is refused, or null. The limits of the cluster are not its concern. */
export function changeChecker(
  brokers: ReadonlyMap<string, Broker>,
): (change: ResourceChange) => Refusal | null {
  // Many resources have the same rules, and each check reads every broker.
  const accepted = new Set([rulesText({})]);
  return (change) => {
    const key = keyOfChange(change);
    if (change.action === 'delete') return protectionRefusal(change.before);
    const { before, after } = change;
    if (before !== null && after.shards < before.shards)
      return invalid(`${key} has ${before.shards} shards: the number can only grow`);
    if (before !== null && after.durable !== before.durable)
      return invalid(
        `${key} has durable: ${before.durable}, which cannot change: delete it and create it again`,
      );
    const problem = resourceProblem(after);
    const rules = rulesText(after);
    if (problem !== null || accepted.has(rules) || rules === rulesText(before ?? {})) return problem;
    const idle = idleRulesProblem(after, [...brokers.values()]);
    if (idle !== null) return invalid(`${key}: ${idle}`);
    accepted.add(rules);
    return null;
  };
}

/** Returns why the resource may not be deleted, or null. */
export function protectionRefusal(resource: Resource): Refusal | null {
  if (resource.protected !== true) return null;
  const key = resourceKey(resource);
  return {
    code: 'refused',
    message: `${key} is protected: run \`evenkeel resource unprotect ${key}\` first`,
  };
}

/** Equal settings have one form: ordered, and without the optional ones that are switched off. */
function withoutUnused({ protected: isProtected, ...resource }: Resource): Resource {
  return resourceRow(patched<Resource>(resource, isProtected === true ? { protected: true } : {}));
}

function rulesText({ constraints, leaderZones }: Partial<Resource>): string {
  return JSON.stringify(canonicalValue([constraints, leaderZones]));
}
