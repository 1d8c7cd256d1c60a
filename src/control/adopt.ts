import { cutOffText, isAhead, isServing, splitShard } from '../../placement/model/index.ts';
import { adoptionProblem } from '../command/index.ts';
import { EvenkeelError } from '../errors.ts';
import type { AdoptAnswer, AdoptParams, ControlNode } from '../node/index.ts';
import { counted } from '../platform/text/counted.ts';
import type { AssignmentRow, BrokerRow, StateView } from '../state/index.ts';
import type { ReportedCopy } from './reports/recovery.ts';
import type { LeaderTerm } from './leader-term.ts';

type Copies = ReadonlyMap<string, ReportedCopy>;

/**
 * How many ticks an adoption waits for connected brokers to report their copies. Brokers report with each
 * heartbeat (four ticks), so a broker that has not reported by then never will.
 */
const REPORT_TICKS = 10;
const NO_RECORDS = { lastEpoch: 0, end: 0 };

/**
 * Gives a shard that no in-sync copy can serve a leader whose copy is not in sync, or is uncompared. The answer says
 * which records that loses.
 */
export async function adopt(
  leaderTerm: LeaderTerm,
  node: ControlNode,
  params: AdoptParams,
): Promise<AdoptAnswer> {
  const { shard, from, dryRun, request, by } = params;
  const { state } = node;
  let row = adoptableRow(state, params);
  for (let tick = 0; tick < REPORT_TICKS && lacksReport(leaderTerm, state, row); tick++) {
    await leaderTerm.sleep(leaderTerm.leases.liveness.tickMs);
    row = adoptableRow(state, params);
  }
  const { incarnation } = state.brokers.get(from) as BrokerRow;
  // An adoption has the same condition as an abandonment: the last leader's lease must be over. A leader that
  // waits for a comparison is not replaced, so nothing has to end.
  const refused =
    row.leader === from && row.inSync.includes(from) ? null : await leaderTerm.passes.ask('abandon', shard);
  if (refused !== null) throw new EvenkeelError('refused', refused);
  const copies = leaderTerm.reports.recovery.copies(row);
  refuseLesserCopy(leaderTerm, state, params, copies);
  const { generation } = row;
  const { lastEpoch, end } = copies.get(from) ?? NO_RECORDS;
  const leaderRecords = leaderTerm.reports.shards.offsets(shard)?.leaderOffset ?? null;
  const isExclusive = state.resources.get(splitShard(shard).resource)?.exclusive !== false;
  const loss =
    lossText(row, from, copies, leaderRecords) + (isExclusive ? '' : `. ${cutOffText(row.leader)}`);
  const answer = { shard, from, generation, records: copies.get(from)?.end ?? null, leaderRecords, loss };
  const command = {
    type: 'adoptShard',
    shard,
    broker: from,
    incarnation,
    expectedGeneration: generation,
    loss,
    copy: { lastEpoch, end },
  } as const;
  if (dryRun) return { ...answer, revision: state.revision, written: false };
  const { revision } = await leaderTerm.propose(command, request ?? undefined, by);
  return { ...answer, revision, written: true };
}

function adoptableRow(state: StateView, { shard, from, expectedGeneration }: AdoptParams): AssignmentRow {
  const problem = adoptionProblem(state, { shard, broker: from });
  if (problem !== null) throw new EvenkeelError(problem.code, problem.message);
  const row = state.assignments.get(shard) as AssignmentRow;
  if ((expectedGeneration ?? row.generation) === row.generation) return row;
  throw new EvenkeelError('stale', `${shard} is at generation ${row.generation}, not ${expectedGeneration}`);
}

function isConnected({ leases: { liveness } }: LeaderTerm, state: StateView, id: string): boolean {
  const broker = state.brokers.get(id);
  return broker !== undefined && isServing(broker) && liveness.sessionLives(broker);
}

function lacksReport(leaderTerm: LeaderTerm, state: StateView, row: AssignmentRow): boolean {
  const copies = leaderTerm.reports.recovery.copies(row);
  return row.replicas.some((id) => !copies.has(id) && isConnected(leaderTerm, state, id));
}

/**
 * Throws if another connected broker has a newer copy, which would lose fewer records. A copy whose end is
 * unknown counts as empty.
 */
function refuseLesserCopy(
  leaderTerm: LeaderTerm,
  state: StateView,
  { shard, from }: AdoptParams,
  copies: Copies,
): void {
  const own = copies.get(from);
  let best: ReportedCopy | undefined;
  for (const copy of copies.values())
    if (isAhead(copy, best ?? own ?? NO_RECORDS) && isConnected(leaderTerm, state, copy.broker)) best = copy;
  if (best === undefined) return;
  const has = own === undefined || own.isSetAside ? `${from} has no copy in use` : `${from} has ${own.end}`;
  throw new EvenkeelError(
    'refused',
    `${best.broker} is connected and has a newer copy of ${shard}, with ${counted(best.end, 'record')}, while ${has}: ` +
      `adopt that copy with --from ${best.broker}, or stop ${best.broker} first if you want the other`,
  );
}

function lossText(
  { replicas }: AssignmentRow,
  from: string,
  copies: Copies,
  leaderRecords: number | null,
): string {
  const own = copies.get(from);
  const longer = [...copies.values()].filter(({ end }) => end > (own?.end ?? 0));
  const others = longer.map(({ broker, end }) => `; ${broker} has ${end}`).join('');
  if (!replicas.includes(from))
    return `${from} has no copy in use: all records are lost, except those of a copy that it has set aside${others}`;
  if (own === undefined)
    return `every record that ${from} lacks is lost, and how many it has is unknown${others}`;
  if (own.isSetAside)
    return `${from} takes back the copy that it has set aside, and all later records are lost${others}`;
  const count =
    leaderRecords !== null && leaderRecords > own.end
      ? `at least ${leaderRecords - own.end} of ${leaderRecords}`
      : 'their number is unknown';
  return `${from} keeps ${counted(own.end, 'record')}, and all later ones are lost (${count})${others}`;
}
