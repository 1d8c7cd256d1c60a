import type { Assignment } from '../../placement/model/index.ts';
import { adoptionProblem, requirementOf, versionRefusal } from '../command/index.ts';
import { EvenkeelError } from '../errors.ts';
import type { AdoptAnswer, AdoptParams, ControlNode } from '../node/index.ts';
import type { AssignmentRow, BrokerRow } from '../state/index.ts';
import type { LeaderTerm } from './leader-term.ts';

/** Makes a copy that is not in sync the leader of a shard that no copy in sync can serve, and says what that loses. */
export async function adopt(
  leaderTerm: LeaderTerm,
  node: ControlNode,
  params: AdoptParams,
): Promise<AdoptAnswer> {
  const { shard, from, dryRun, request, by } = params;
  const { state } = node;
  const problem = adoptionProblem(state, { shard, broker: from });
  if (problem !== null) throw new EvenkeelError(problem.code, problem.message);
  const row = state.assignments.get(shard) as AssignmentRow;
  const { incarnation } = state.brokers.get(from) as BrokerRow;
  const { generation } = row;
  if ((params.expectedGeneration ?? generation) !== generation)
    throw new EvenkeelError(
      'stale',
      `${shard} is at generation ${generation}, not ${params.expectedGeneration}`,
    );
  // The last leader must have no lease any more, as for an abandonment.
  const refused = await leaderTerm.passes.ask('abandon', shard);
  if (refused !== null) throw new EvenkeelError('refused', refused);
  if (leaderTerm.nowMs() < leaderTerm.oldLeasesEndMs)
    throw new EvenkeelError(
      'unavailable',
      'a broker may still serve on a lease from before the restore; retry',
    );
  const copies = leaderTerm.reports.copies(row);
  const leaderRecords = leaderTerm.reports.offsets(shard)?.leaderOffset ?? null;
  const loss = lossText(row, from, copies, leaderRecords);
  const answer = { shard, from, generation, records: copies.get(from) ?? null, leaderRecords, loss };
  const command = {
    type: 'adoptShard',
    shard,
    broker: from,
    incarnation,
    expectedGeneration: generation,
    loss,
  } as const;
  const tooEarly = versionRefusal(requirementOf(command), state.clusterVersion);
  if (tooEarly !== null) throw tooEarly;
  if (dryRun) return { ...answer, revision: state.revision, written: false };
  const { revision } = await leaderTerm.propose(command, request ?? undefined, by);
  return { ...answer, revision, written: true };
}

function lossText(
  { replicas }: Assignment,
  from: string,
  copies: ReadonlyMap<string, number>,
  leaderRecords: number | null,
): string {
  const records = copies.get(from);
  const longer = [...copies].filter(([, end]) => end > (records ?? 0));
  const others = longer.map(([id, end]) => `; ${id} has ${end}`).join('');
  if (!replicas.includes(from))
    return `${from} has no copy in use: all records are lost, except those of a copy that it has set aside${others}`;
  if (records === undefined)
    return `every record that ${from} lacks is lost, and how many it has is unknown${others}`;
  const count =
    leaderRecords !== null && leaderRecords > records
      ? `at least ${leaderRecords - records} of ${leaderRecords}`
      : 'their number is unknown';
  return `${from} keeps ${records} ${records === 1 ? 'record' : 'records'}, and all later ones are lost (${count})${others}`;
}
