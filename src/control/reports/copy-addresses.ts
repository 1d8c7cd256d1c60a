import { isNewAddress, MAX_COUNTER } from '../../../placement/model/index.ts';
import type { ReportParams } from '../../node/index.ts';
import { assignmentWithId, type StateView } from '../../state/index.ts';
import type { LeaderTerm } from '../leader-term.ts';

/** The most addresses in one entry. */
const ADDRESSES_PER_ENTRY = 500;

/** Writes those addresses of a broker's own copies that the rows do not have yet. */
export async function writeAddresses(
  leaderTerm: LeaderTerm,
  state: StateView,
  { broker, incarnation, addresses = [] }: ReportParams,
): Promise<void> {
  const hasCopy = (id: string): boolean => assignmentWithId(state, id)?.replicas.includes(broker) === true;
  // The broker may have learnt of its copy from a member that applies faster than this one.
  if (!addresses.every(({ shard }) => hasCopy(shard))) await leaderTerm.readBarrier();
  const changed = addresses.flatMap(({ shard, address, opened }) => {
    const isStorable = opened !== undefined && Math.max(opened.lastEpoch, opened.end) <= MAX_COUNTER;
    const said = { address, ...(isStorable && { opened }) };
    const row = assignmentWithId(state, shard);
    return row && hasCopy(shard) && isNewAddress(row, { broker, incarnation }, said)
      ? [{ shard: row.shard, ...said }]
      : [];
  });
  for (let at = 0; at < changed.length; at += ADDRESSES_PER_ENTRY) {
    const shards = changed.slice(at, at + ADDRESSES_PER_ENTRY);
    await leaderTerm.propose({ type: 'setCopyAddresses', broker, incarnation, shards });
  }
}
