import { compareStrings } from '../../../../placement/model/index.ts';
import { counted } from '../../../platform/text/counted.ts';
import { firstLines } from '../../../platform/text/lists.ts';
import { assignmentWithId, type KeptCopies, type StateView } from '../../../state/index.ts';
import type { Finding } from './table.ts';

const MAX_NAMED = 5;

/** Returns a failing check while a broker keeps copies aside whose records their shards may lack. */
export function keptChecks(state: StateView): Finding[] {
  const lines = [...state.brokers.values()]
    .sort((a, b) => compareStrings(a.id, b.id))
    .flatMap(({ id, kept }) => (kept === undefined ? [] : [keptText(state, id, kept)]));
  if (lines.length === 0) return [];
  const detail =
    `an adoption, an abandonment or a restore went on without records that may have been acknowledged: ${firstLines(lines, MAX_NAMED).join('; ')}. ` +
    'Stop such a broker, read its copies with `evenkeel broker kept DIR`, and delete them with `evenkeel broker delete-kept DIR`';
  return [{ name: 'kept', ok: false, detail }];
}

function keptText(
  state: StateView,
  broker: string,
  { copies, records, shards, unlisted }: KeptCopies,
): string {
  const names = shards.map((id) => {
    const name = assignmentWithId(state, id)?.shard ?? id;
    return name === id ? id : `${name} as ${id}`;
  });
  const more = copies > shards.length ? ` and ${copies - shards.length} more` : '';
  const what = `${counted(copies, 'copy', 'copies')} with ${counted(records, 'record')} (${names.join(', ')}${more})`;
  return unlisted === true
    ? `${broker} gave up ${what}, and its storage does not say whether it still has them`
    : `${broker} keeps ${what} aside`;
}
