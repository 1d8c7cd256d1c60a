import type { Resource } from '../../../../placement/model/index.ts';
import type { ResourceChangeItem } from '../../../wire/index.ts';
import type { Session } from '../../framework/cluster-command.ts';
import { counted, resourceText } from '../../framework/output/output.ts';
import { previewLines, notePreview, withPreview, type DryRun } from '../placement/preview.ts';
import { NO_POLICY_PLAN, policyChangeText, type PolicyPlan } from './policy-file.ts';
import { copyNotes, finalQuestions, weakeningQuestions } from './questions.ts';

/** The values of the fields that a row may lack, where that is not `null`. */
const IF_ABSENT: Partial<Resource> = { protected: false, exclusive: true };

/** The answer of a dry run. */
export interface DryRunAnswer {
  readonly revision: number;
  readonly warning?: string | undefined;
  readonly changes?: readonly ResourceChangeItem[] | undefined;
}

/** Calls a method that changes resources, with these parameters added. */
type Call = (
  how: { readonly dryRun: true } | { readonly unchangedSince: number },
) => Promise<DryRunAnswer & Record<'created' | 'altered' | 'deleted', number>>;

/** Prints the result of `--dry-run`: the changes, and the layout that would follow. */
export async function showPreview(
  { show }: Session,
  callDryRun: DryRun<DryRunAnswer>,
  policy = NO_POLICY_PLAN,
): Promise<void> {
  const preview = await withPreview(callDryRun);
  const { changes = [], price } = preview;
  const texts = [...policy.changes.map(policyChangeText), ...changes.map(changeText)];
  const lines = texts.length === 0 ? ['nothing would change'] : texts.map((text) => `would ${text}`);
  show({
    data: { ...preview, ...policyField(policy) },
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
 * Lists what a call would change, asks before what cannot be undone, and then makes the call. The cluster refuses that if it would
 * alter or delete a resource that was written since the list was made.
 *
 * @returns the keys of the changed resources
 */
export async function changeMany(
  session: Session,
  call: Call,
  { isFromFile = false, policy = NO_POLICY_PLAN } = {},
): Promise<string[]> {
  const preview = await call({ dryRun: true });
  const { revision, changes = [] } = preview;
  const keys = changes.map(({ resource }) => resource);
  if (session.command.opts<{ dryRun?: true }>().dryRun) {
    await showPreview(session, call, policy);
    return keys;
  }
  for (const change of policy.changes) session.environment.note(`to ${policyChangeText(change)}\n`);
  for (const change of changes) session.environment.note(`to ${changeText(change)}\n`);
  await previewRules(session, preview, call);
  await session.confirm(...finalQuestions(changes), ...(isFromFile ? weakeningQuestions(changes) : []));
  // The policy goes first, since it needs the higher role. A caller without that role then changes nothing.
  const set =
    policy.changes.length === 0 ? null : await session.client.call('placement.policy.set', policy.params);
  if (set !== null && changes.length > 0) session.environment.note('set the policy\n');
  const answer = changes.length === 0 ? { ...preview, ...set } : await call({ unchangedSince: revision });
  const counts = (['created', 'altered', 'deleted'] as const).flatMap((what) =>
    answer[what] ? `${what} ${counted(answer[what], 'resource')}` : [],
  );
  const line = counts.join(', ') || (set === null ? 'nothing to change' : 'set the policy');
  session.done(line, { ...answer, changes, ...policyField(policy) }, keys);
  for (const line of copyNotes(changes)) session.environment.note(`${line}\n`);
  if (answer.warning !== undefined) session.environment.note(`warning: ${answer.warning}\n`);
  return keys;
}

function policyField({ changes }: PolicyPlan): { policyChanges?: PolicyPlan['changes'] } {
  return changes.length === 0 ? {} : { policyChanges: changes };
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
