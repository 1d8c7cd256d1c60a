import type { PreviewItem, ResourceChangeItem } from '../../../wire/index.ts';
import type { Session } from '../../framework/cluster-command.ts';
import { unlessDenied } from '../../framework/denied.ts';
import { knownResources } from '../../framework/known-names.ts';
import { findingsLines, layoutText } from './plan-text.ts';

/**
 * In a cluster with more shards than this, a write shows no preview of its layout. Only a dry run waits for
 * one.
 */
const MAX_SHARDS_UNASKED = 20_000;

/** The parameters that ask a method for a preview of the layout, which it returns as `price`. */
const WITH_PREVIEW = { dryRun: true, price: true } as const;

/** Calls a method as a dry run, with these parameters added. */
export type DryRun<Answer = object> = (how: {
  readonly dryRun: true;
  readonly price: boolean;
}) => Promise<Answer & { readonly price?: PreviewItem }>;

/** Makes a dry run. It lacks the preview if the credentials are limited to resources. */
export async function withPreview<Answer>(callDryRun: DryRun<Answer>): ReturnType<DryRun<Answer>> {
  return (await callDryRun(WITH_PREVIEW).catch(unlessDenied)) ?? callDryRun({ dryRun: true, price: false });
}

export function previewLines(preview: PreviewItem): string[] {
  if (preview === undefined) return [];
  const moves =
    preview.layout === null
      ? []
      : [
          layoutText(
            { ...preview.layout, because: [] },
            { name: 'the next layout', ofServices: preview.onlyServices === true },
          ),
        ];
  return [...moves, ...findingsLines({ ...preview, waiting: [], unspread: [] })];
}

/** Carries out `--dry-run` for a change that one line describes. */
export async function showDryRun({ show }: Session, callDryRun: DryRun, line: string): Promise<void> {
  const data = await withPreview(callDryRun);
  show({ data, text: () => [line, ...previewLines(data.price)].join('\n') });
}

/** Prints the preview on stderr, before the change is written. */
export async function notePreview(
  { client, environment }: Session,
  callDryRun: DryRun,
  changes: readonly ResourceChangeItem[] = [],
): Promise<void> {
  const resources = [
    ...(await knownResources(client)),
    ...changes.flatMap(({ before, after }) => (before === null ? (after ?? []) : [])),
  ];
  const isLarge = resources.reduce((sum, { shards }) => sum + shards, 0) > MAX_SHARDS_UNASKED;
  const lines =
    isLarge || (await isPlanning(client))
      ? ['`evenkeel placement plan` will show the moves and conflicts']
      : previewLines((await withPreview(callDryRun)).price);
  for (const line of lines) environment.note(`${line}\n`);
}

/** Whether a long layout is being computed or postponed. A preview would then delay the operator's command. */
async function isPlanning(client: Session['client']): Promise<boolean> {
  const status = await client.call('cluster.status').catch(unlessDenied);
  return (status?.placement.planningForMs ?? status?.placement.postponed) !== undefined;
}
