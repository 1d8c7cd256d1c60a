// The confirmations that commands ask for before they change resources.
import { resourceKey } from '../../../../placement/model/fields/names.ts';
import { findFinalActs, protectionProblem, type FinalAct } from '../../../../placement/model/final-acts.ts';
import type { Resource } from '../../../../placement/model/index.ts';
import { lacksMinimum, SAFE_COPIES, SAFE_MIN_IN_SYNC } from '../../../../placement/model/resource/copies.ts';
import { EvenkeelError } from '../../../errors.ts';
import { firstOf } from '../../../platform/text/lists.ts';
import { type Question } from '../../framework/confirm.ts';
import { counted, resourceText } from '../../framework/output/output.ts';

/** A resource before and after a change. `null` means that it does not exist. */
export interface Change {
  readonly before: Resource | null;
  readonly after: Resource | null;
}

interface Alteration {
  readonly before: Resource;
  readonly after: Resource;
}

/**
 * Returns the confirmations for the changes that cannot be undone.
 *
 * @throws EvenkeelError `refused` if a resource is protected. That is checked here so that nobody is asked to
 * confirm what the nodes would refuse.
 */
export function finalQuestions(changes: readonly Change[]): Question[] {
  const [protection] = alterations(changes).flatMap(({ before, after }) =>
    findFinalActs(before, after).flatMap((act) => protectionProblem(before, act) ?? []),
  );
  if (protection !== undefined) throw new EvenkeelError('refused', protection);
  const deleted = changes.flatMap(({ before, after }) => (after === null ? (before ?? []) : []));
  const shards = deleted.reduce((sum, row) => sum + row.shards, 0);
  const deletion = `delete ${counted(deleted.length, 'resource')} and the records of ${counted(shards, 'shard')}`;
  const named = (act: FinalAct): string =>
    firstOf(
      alterations(changes)
        .filter(({ before, after }) => findFinalActs(before, after).includes(act))
        .map(({ before }) => nameOf(before)),
    );
  const shared = named('endExclusivity');
  const grown = named('addShards');
  return [
    deleted.length > 0 && { action: deletion, cautions: cutOffCautions(deleted) },
    shared !== '' && {
      action: `end the exclusive owners of ${shared} for good, so that a shard may have two owners`,
    },
    grown !== '' && { action: `add shards to ${grown} for good, so that some keys belong to other shards` },
  ].filter((question) => question !== false);
}

/** Returns the confirmations for what a file does to the safety of records. The command line does not show that. */
export function weakeningQuestions(changes: readonly Change[]): Question[] {
  let copies = 0;
  const lowered: string[] = [];
  for (const { before, after } of alterations(changes)) {
    copies += before.shards * Math.max(0, before.replicationFactor - after.replicationFactor);
    const from = before.minInSync ?? 1;
    const to = after.minInSync ?? 1;
    if (to < from) lowered.push(`${nameOf(before)} from ${from} to ${to}`);
  }
  return [
    copies > 0 && { action: `drop ${counted(copies, 'copy', 'copies')}` },
    lowered.length > 0 && { action: `lower minInSync of ${firstOf(lowered)}` },
  ].filter((question) => question !== false);
}

/** Returns the lines that say what a new replication factor means for appends. */
export function copyNotes(changes: readonly Change[]): string[] {
  const named = (fits: (change: Alteration) => boolean): string =>
    firstOf(
      alterations(changes)
        .filter(fits)
        .map(({ after }) => nameOf(after)),
    );
  const due = named(
    ({ before, after }) => after.replicationFactor > before.replicationFactor && lacksMinimum(after),
  );
  const tight = named(
    ({ before, after }) =>
      after.replicationFactor < before.replicationFactor &&
      after.replicationFactor > 1 &&
      after.minInSync === after.replicationFactor,
  );
  return [
    due && `${due} gets minInSync ${SAFE_MIN_IN_SYNC} once every shard has ${SAFE_COPIES} copies in sync`,
    tight &&
      `warning: ${tight} refuses appends whenever one of its brokers is away, unless you lower --min-in-sync too`,
  ].filter((line) => line !== '');
}

/**
 * Returns a caution for deleted non-exclusive resources. Their owners need no lease, and so may outlive the
 * deletion.
 */
export function cutOffCautions(deleted: readonly Resource[]): string[] {
  const names = deleted.filter(({ exclusive }) => exclusive === false).map(nameOf);
  if (names.length === 0) return [];
  return [
    `An owner of ${firstOf(names)} that is cut off from the nodes goes on serving, and may acknowledge appends: stop its process`,
  ];
}

function alterations(changes: readonly Change[]): Alteration[] {
  return changes.flatMap(({ before, after }) => (before && after ? { before, after } : []));
}

function nameOf(resource: Resource): string {
  return resourceText(resourceKey(resource));
}
