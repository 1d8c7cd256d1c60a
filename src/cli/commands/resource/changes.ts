import type { Resource } from '../../../../placement/model/index.ts';
import type { ResourceChangeItem } from '../../../wire/index.ts';
import type { Session } from '../../framework/cluster-command.ts';
import { counted, resourceText } from '../../framework/output/output.ts';
import { WITH_PREVIEW, previewLines, notePreview, type DryRun } from '../placement/preview.ts';
import { firstOf } from '../../../platform/text/lists.ts';

/** What a field means that a row lacks, if not `null`. */
const IF_ABSENT: Partial<Resource> = { protected: false, exclusive: true, minInSync: 1 };

/** The answer of a dry run. */
export interface DryRunAnswer {
  readonly revision: number;
  readonly changes?: readonly ResourceChangeItem[] | undefined;
}

/** Calls a method that changes resources, with these parameters added. */
type Call = (
  how: { readonly dryRun: true } | { readonly unchangedSince: number },
) => Promise<DryRunAnswer & Record<'created' | 'altered' | 'deleted', number>>;

/** Prints the result of `--dry-run`: the changes, and the layout that would follow. */
export async function showPreview({ show }: Session, callDryRun: DryRun<DryRunAnswer>): Promise<void> {
  const preview = await callDryRun(WITH_PREVIEW);
  const { changes = [], price } = preview;
  const lines =
    changes.length === 0 ? ['nothing would change'] : changes.map((each) => `would ${changeText(each)}`);
  show({
    data: preview,
    names: changes.map(({ resource }) => resource),
    text: () => [...lines, ...previewLines(price)].join('\n'),
  });
}

/** States what new constraints or leader zones cost, if the changes have any. */
export async function previewRules(
  session: Session,
  { changes = [] }: DryRunAnswer,
  callDryRun: DryRun,
): Promise<void> {
  const rulesOf = (row: Resource | null): string => JSON.stringify([row?.constraints, row?.leaderZones]);
  if (changes.every(({ before, after }) => after === null || rulesOf(before) === rulesOf(after))) return;
  await notePreview(session, callDryRun, changes);
}

/**
 * Lists what a call would change, asks before it deletes, and then makes the call. The cluster refuses that if it would
 * alter or delete a resource that was written since the list was made.
 *
 * @returns the keys of the changed resources
 */
export async function changeMany(
  session: Session,
  call: Call,
  { isFromFile = false } = {},
): Promise<string[]> {
  const preview = await call({ dryRun: true });
  const { revision, changes = [] } = preview;
  const keys = changes.map(({ resource }) => resource);
  if (session.command.opts<{ dryRun?: true }>().dryRun) {
    await showPreview(session, call);
    return keys;
  }
  for (const change of changes) session.environment.note(`to ${changeText(change)}\n`);
  await previewRules(session, preview, call);
  const loss = lossText(changes, isFromFile);
  const weaker = isFromFile ? lowerMinInSyncText(changes) : '';
  // A script that needs no --yes otherwise is only warned.
  if (weaker !== '' && loss === '' && session.environment.ask === null)
    session.environment.note(`warning: this will ${weaker}\n`);
  else if (loss + weaker !== '') await session.confirm([loss, weaker].filter(Boolean).join(', and '));
  const answer = changes.length === 0 ? preview : await call({ unchangedSince: revision });
  const counts = (['created', 'altered', 'deleted'] as const).flatMap((what) =>
    answer[what] ? `${what} ${counted(answer[what], 'resource')}` : [],
  );
  session.done(counts.join(', ') || 'nothing to change', { ...answer, changes }, keys);
  return keys;
}

/** Words what needs a confirmation. A file lowers a replication factor by merely leaving it out, so that counts too. */
function lossText(changes: readonly ResourceChangeItem[], isFromFile: boolean): string {
  let resources = 0;
  let shards = 0;
  let copies = 0;
  for (const { before, after } of changes) {
    if (before === null) continue;
    if (after === null) {
      resources = resources + 1;
      shards = shards + before.shards;
    } else if (isFromFile)
      copies += before.shards * Math.max(0, before.replicationFactor - after.replicationFactor);
  }
  return [
    ...(resources > 0
      ? [`delete ${counted(resources, 'resource')} and the records of ${counted(shards, 'shard')}`]
      : []),
    ...(copies > 0 ? [`drop ${counted(copies, 'copy', 'copies')}`] : []),
  ].join(', and ');
}

/** A file also lowers `minInSync` by leaving it out. Records are then acknowledged with fewer copies. */
function lowerMinInSyncText(changes: readonly ResourceChangeItem[]): string {
  const lowered = changes.flatMap(({ resource, before, after }) => {
    const from = before?.minInSync ?? 1;
    const to = after?.minInSync ?? 1;
    return after !== null && to < from ? [`${resourceText(resource)} from ${from} to ${to}`] : [];
  });
  return lowered.length === 0 ? '' : `lower minInSync of ${firstOf(lowered)}`;
}

/** Returns `create logs: 4 shards` or `alter orders: shards 12 -> 24`. */
function changeText({ action, resource, before, after }: ResourceChangeItem): string {
  const what =
    before && after
      ? differences(before, after).join(', ') || 'nothing differs'
      : counted((before ?? after)?.shards ?? 0, 'shard');
  return `${action} ${resourceText(resource)}: ${what}`;
}

function differences(before: Resource, after: Resource): string[] {
  return (Object.keys({ ...before, ...after }) as (keyof Resource)[]).flatMap((key) => {
    const [from, to] = [before, after].map((row) => JSON.stringify(row[key] ?? IF_ABSENT[key] ?? null));
    return from === to ? [] : `${key} ${from} -> ${to}`;
  });
}
