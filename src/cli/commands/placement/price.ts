import type { PreviewItem, ResourceChangeItem } from '../../../wire/index.ts';
import type { Session } from '../../framework/cluster-command.ts';
import { knownResources } from '../../framework/known-names.ts';
import { findingsLines, layoutText } from './plan-text.ts';

/** In a larger cluster only a dry run waits for the layout. */
const MAX_SHARDS_UNASKED = 20_000;

/** The parameters that ask a method for its price. */
export const PRICED = { dryRun: true, price: true } as const;

/** Calls a method with these parameters added. */
export type Trial<Answer = object> = (
  how: typeof PRICED,
) => Promise<Answer & { readonly price?: PreviewItem }>;

export function priceLines(price: PreviewItem): string[] {
  if (price === undefined) return [];
  const moves =
    price.layout === null ? [] : [layoutText({ ...price.layout, because: [] }, 'the next layout')];
  return [...moves, ...findingsLines({ ...price, waiting: [], unspread: [] })];
}

/** Carries out `--dry-run` for a change that one line describes. */
export async function showPrice({ show }: Session, trial: Trial, line: string): Promise<void> {
  const data = await trial(PRICED);
  show({ data, text: () => [line, ...priceLines(data.price)].join('\n') });
}

/** Prints the price on stderr, before the change is written. */
export async function statePrice(
  { client, environment }: Session,
  trial: Trial,
  changes: readonly ResourceChangeItem[] = [],
): Promise<void> {
  const resources = [
    ...(await knownResources(client)),
    ...changes.flatMap(({ before, after }) => (before === null ? (after ?? []) : [])),
  ];
  const isLarge = resources.reduce((sum, { shards }) => sum + shards, 0) > MAX_SHARDS_UNASKED;
  const lines = isLarge
    ? ['`evenkeel placement plan` will show the moves and conflicts']
    : priceLines((await trial(PRICED)).price);
  for (const line of lines) environment.note(`${line}\n`);
}
