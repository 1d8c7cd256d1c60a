import { isServing } from '../../placement/model/index.ts';
import { counted } from '../platform/text/counted.ts';
import { firstLines } from '../platform/text/lists.ts';
import { assignmentWithId, type StateView } from '../state/index.ts';
import { keptStores, refusedStores, type KeptOnStore } from '../views/records-aside.ts';
import { fact } from './facts.ts';
import type { Finding } from './check.ts';

const MAX_NAMED = 5;

/** Returns a failing check while a broker keeps copies aside whose records their shards may lack. */
export function keptChecks(state: StateView): Finding[] {
  const stores = keptStores(state);
  if (stores.length === 0) return [];
  const lines = stores.map((store) => keptText(state, store));
  const advice = [
    'Stop such a broker, put its records back with `evenkeel broker append-kept DIR SHARD`, and delete its copies with `evenkeel broker delete-kept DIR`',
    ...(stores.some(({ isReplaced }) => isReplaced)
      ? [
          'When you are done with an earlier directory, or if it is lost, run `evenkeel broker dismiss BROKER`',
        ]
      : []),
  ];
  const detail = `streams went on without records that may have been acknowledged: ${firstLines(lines, MAX_NAMED).join('; ')}. ${advice.join('. ')}`;
  const facts = stores.map(({ broker, kept }) => fact('records_kept', { broker, ...kept }));
  return [{ name: 'kept', ok: false, detail, facts }];
}

/** Returns the findings about a broker that `broker dismiss` ends. */
export function listDismissible(state: StateView, id: string): string[] {
  const isGone = !isServing(state.brokers.get(id));
  return [
    ...refusedStores(state).flatMap(({ broker, why }) => (broker === id ? [`${id} ${why}`] : [])),
    ...keptStores(state)
      .filter(({ broker, isReplaced }) => broker === id && (isReplaced || isGone))
      .map((store) => keptText(state, store)),
  ];
}

function keptText(state: StateView, { broker, kept, isReplaced }: KeptOnStore): string {
  const { copies, records, shards, unlisted } = kept;
  const names = shards.map((id) => {
    const name = assignmentWithId(state, id)?.shard ?? id;
    return name === id ? id : `${name} as ${id}`;
  });
  const more = copies > shards.length ? ` and ${copies - shards.length} more` : '';
  const what = `${counted(copies, 'copy', 'copies')} with ${counted(records, 'record')} (${names.join(', ')}${more})`;
  if (isReplaced) return `${broker} kept ${what} aside in an earlier data directory`;
  return unlisted === true
    ? `${broker} gave up ${what}, and its storage does not say whether it still has them`
    : `${broker} keeps ${what} aside`;
}
