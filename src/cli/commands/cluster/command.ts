import { postponementText } from '../../../views/postponement.ts';
import type { PlacementStatus, WaitingMember } from '../../../node/index.ts';
import { firstOf } from '../../../platform/text/lists.ts';
import { VERSION } from '../../../version.ts';
import { deployText, type DeployRow } from '../../../views/deploys.ts';
import type { MemberRow } from '../../../health/index.ts';
import type { MissingBroker } from '../../../wire/index.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import { applicantText } from './member.ts';
import { table, type Column } from '../../framework/output/output.ts';
import { viewCommand } from '../../framework/cluster-command.ts';
import type { CliCommand } from '../../framework/command.ts';
import { paint } from '../../framework/output/colour.ts';

interface ClusterStatus {
  readonly onlyServices?: true | undefined;
  readonly clusterId: string;
  readonly members: readonly MemberRow[];
  readonly applicants: readonly WaitingMember[];
  readonly placement: PlacementStatus;
  readonly missingBrokers?: readonly MissingBroker[] | undefined;
  readonly deploys?: readonly DeployRow[] | undefined;
  readonly lease?: { readonly leaseMs: number; readonly failoverMs: number } | undefined;
  readonly state: { readonly bytes: number; readonly maxBytes: number };
}

const MEMBER_COLUMNS: readonly Column<MemberRow>[] = [
  { name: 'ID', cell: ({ id }) => id },
  { name: 'PEER ADDRESS', cell: ({ address }) => address },
  { name: 'ROLE', cell: ({ role }) => role, tone: ({ role }) => (role === 'unreachable' ? 'bad' : null) },
  { name: 'VOTER', cell: ({ voter }) => voter },
  { name: 'READY', cell: ({ ready }) => ready, tone: ({ ready }) => (ready ? 'good' : 'bad') },
  { name: 'TERM', cell: ({ term }) => term },
  { name: 'COMMIT', cell: ({ commitIndex }) => commitIndex },
  { name: 'APPLIED', cell: ({ appliedIndex }) => appliedIndex },
  { name: 'VERSION', cell: ({ version }) => version },
  { name: 'HASH', wide: true, cell: ({ stateHash }) => stateHash },
  { name: 'HASH AT', wide: true, cell: ({ hashAt }) => hashAt && `${hashAt.index}:${hashAt.hash}` },
];

export function defineCluster(noun: CliCommand, environment: CliEnvironment): void {
  viewCommand(
    noun
      .command('status')
      .description('show every member, and the progress of placement')
      .example('cluster status'),
    environment,
    async ({ client }) => {
      // The read is local, since the status must also work without a quorum.
      const status = await client.call('cluster.status', { consistency: 'local' });
      return { data: status, text: (wide) => statusText(status, wide) };
    },
  );
  noun.lazily(
    async () => (await import('./health.ts')).addHealth(noun, environment),
    async () => (await import('./version.ts')).addVersion(noun, environment),
    async () => (await import('./epochs.ts')).addEpochs(noun, environment),
  );
}

function statusText(
  status: ClusterStatus & { revision: number; term: number; leaderId: string | null },
  wide: boolean,
): string {
  const { clusterId, revision, term, leaderId, members, applicants, placement, state, lease } = status;
  return [
    `cluster ${clusterId}  revision ${revision}  term ${term}  leader ${leaderId ?? 'none'}  client ${VERSION}`,
    placementText(placement, status.missingBrokers ?? [], status.onlyServices === true),
    ...(placement.postponed === undefined
      ? []
      : [`the next layout waits ${postponementText(placement.postponed)}`]),
    ...(placement.planningForMs === undefined
      ? []
      : [`planning a layout for ${Math.round(placement.planningForMs / 1_000)} s`]),
    ...(status.deploys ?? []).map(deployText),
    `state ${Math.ceil((100 * state.bytes) / state.maxBytes)} % full`,
    ...(lease
      ? [`lease ${lease.leaseMs / 1_000} s  failover of a silent owner ${lease.failoverMs / 1_000} s`]
      : []),
    '',
    table(MEMBER_COLUMNS, members, wide),
    ...members.flatMap(({ id, stillForMs }) =>
      stillForMs === undefined
        ? []
        : paint('bad', `the log of ${id} has stood still for ${Math.round(stillForMs / 1_000)} s`),
    ),
    ...applicants.map((each) => applicantText(each, leaderId)),
  ].join('\n');
}

function placementText(
  placement: PlacementStatus,
  missing: readonly MissingBroker[],
  ofServices: boolean,
): string {
  const { paused, level, leaderMovesLeft, movesInFlight, stops } = placement;
  const balanceText = level === null ? 'balance unknown' : level ? 'balanced' : 'not balanced';
  const left = leaderMovesLeft ?? (level === true ? 0 : 'unknown');
  const pausedText =
    paused || stops !== undefined
      ? `  ${paint('warning', paused ? 'paused' : 'has pauses or cancellations')}`
      : '';
  const caveat =
    missing.length === 0 ? '' : `, ${level === true ? 'but' : 'and'} ${paint('bad', missingText(missing))}`;
  return `placement ${balanceText}${caveat}${pausedText}  ${ofServices ? 'moves' : 'leader moves'} left ${left}  in flight ${movesInFlight}`;
}

/** Returns `b1, b2 are down, and b3 has left`. */
function missingText(missing: readonly MissingBroker[]): string {
  const clause = (lifecycle: MissingBroker['lifecycle'], ofOne: string, ofMany: string): string[] => {
    const ids = missing.filter((each) => each.lifecycle === lifecycle).map(({ id }) => id);
    return ids.length === 0 ? [] : [`${firstOf(ids)} ${ids.length === 1 ? ofOne : ofMany}`];
  };
  return [...clause('down', 'is down', 'are down'), ...clause('left', 'has left', 'have left')].join(
    ', and ',
  );
}
