import type { JSX } from 'preact';
import type { PlannedMove } from '../../../placement/model/index.ts';
import { WAITS } from '../../../placement/model/layout/plan.ts';
import { bytesText } from '../../../src/platform/text/byte-sizes.ts';
import { byFleet } from '../brokers/reads.ts';
import { Badge, Sentence, ShardLink } from '../ui/parts.tsx';
import { Table, type Column } from '../ui/table.tsx';
import { counted, numberText, words } from '../ui/text.ts';

/** A move of a plan, or of a simulation, which has neither `state` nor `why`. */
export type Move = Omit<PlannedMove, 'state' | 'why'> &
  Partial<Pick<PlannedMove, 'state' | 'why'>> & { readonly isPromotion?: true };

const REASONS: Readonly<Record<string, string>> = {
  new: 'a shard has no place yet',
  failover: 'the leader is gone',
  drain: 'a broker is drained, is in maintenance, or has a slow or full disk',
  restore: 'a shard lacks a copy',
  surplus: 'a shard has a copy too many',
  balance: 'a broker leads more than its share',
  zone: 'copies are spread over too few zones',
  level: 'a broker has more copies than its share',
  load: 'a broker has more load than its share',
  operator: 'an operator asked for it',
  constraint: 'a broker does not meet the constraints',
  shutdown: 'a broker is stopping',
};

const OF_WORKERS: Readonly<Partial<Record<string, string>>> = {
  failover: 'the owner is gone',
  drain: 'a worker is drained, or hands over for maintenance',
  balance: 'a worker owns more than its share',
  load: 'a worker has more load than its share',
  constraint: 'a worker does not meet the constraints',
  shutdown: 'a worker is stopping',
};

/** In the manual, "restore" means loading a backup, and "drain" is only one of the causes that this reason stands for. */
const LABELS: Readonly<Partial<Record<string, string>>> = { restore: 're-replicate', drain: 'vacate' };

function reasonText(reason: string): string {
  return LABELS[reason] ?? reason;
}

/** Returns `13 moves, the proven minimum`. `minimum` counts leaderships. */
export function headline(moves: readonly Move[], minimum: number | null): string {
  if (moves.length === 0) return 'Nothing moves';
  const leaders = moves.filter(({ role }) => role === 'leader').length;
  const proof = leaders === minimum ? ', the proven minimum' : '';
  if (leaders === moves.length) return counted(leaders, 'move') + proof;
  const others = counted(moves.length - leaders, 'move of a copy', 'moves of copies');
  return leaders === 0 ? others : `${counted(leaders, 'leader move')}${proof}${proof && ','} and ${others}`;
}

/** Says how much data the moves copy. */
export function costText(moves: readonly Move[]): string {
  if (moves.length === 0) return '';
  const sizes = moves.filter((move) => move.copies).map(({ sizeBytes }) => sizeBytes);
  if (sizes.length === 0) return 'No data is copied.';
  const bytes = sizes.reduce<number>((sum, size) => sum + (size ?? 0), 0);
  const total =
    bytes === 0 ? '' : `, ${sizes.includes(undefined) ? 'at least ' : ''}${bytesText(bytes)} in all`;
  return `${counted(sizes.length, 'copy is', 'copies are')} to be made${total}.`;
}

export function MovesByReason({ moves }: { readonly moves: readonly Move[] }): JSX.Element {
  const reasons = [...new Set(moves.map(({ reason }) => reason))];
  const column = (name: string, isCounted: (move: Move) => boolean): Column<string> => ({
    name,
    kind: 'number',
    cell: (reason) => numberText(moves.filter((move) => move.reason === reason && isCounted(move)).length),
  });
  return (
    <Table
      label="Totals by reason"
      rows={reasons}
      columns={[
        { name: 'Reason', cell: (reason) => <strong>{reasonText(reason)}</strong> },
        {
          name: 'Meaning',
          kind: 'text',
          cell: (reason) => (
            <span class="muted">{byFleet(undefined, OF_WORKERS[reason]) ?? REASONS[reason]}</span>
          ),
        },
        ...(moves.some(({ isPromotion }) => isPromotion)
          ? [column(byFleet('Promotions', 'Failovers'), ({ isPromotion }) => isPromotion === true)]
          : []),
        column(
          byFleet('Leader moves', 'Moves'),
          ({ role, isPromotion }) => role === 'leader' && !isPromotion,
        ),
        ...byFleet(
          [column('New copies', ({ copies }) => copies), column('Drops', ({ drops }) => drops !== null)],
          [],
        ),
      ]}
    />
  );
}

const COLUMNS: readonly Column<Move>[] = [
  {
    name: 'Shard',
    kind: 'name',
    sortBy: ({ shard }) => shard,
    cell: ({ shard }) => <ShardLink shard={shard} />,
  },
  {
    name: 'Moves',
    sortBy: ({ role }) => role,
    cell: ({ role }) => (role === 'leader' ? byFleet('leadership', 'ownership') : 'copy'),
  },
  {
    name: 'From',
    kind: 'name',
    sortBy: ({ from, drops }) => from ?? drops,
    cell: ({ from, drops }) => from ?? drops ?? '–',
  },
  { name: 'To', kind: 'name', sortBy: ({ to }) => to, cell: ({ to }) => to ?? '–' },
  {
    name: 'Data',
    sortBy: ({ copies, sizeBytes = 0 }) => (copies ? sizeBytes : null),
    cell: ({ copies, sizeBytes }) =>
      !copies ? '–' : sizeBytes === undefined ? 'a new copy' : bytesText(sizeBytes),
  },
  { name: 'Reason', sortBy: ({ reason }) => reason, cell: ({ reason }) => reasonText(reason) },
];

const PLANNED_COLUMNS: readonly Column<Move>[] = [
  ...COLUMNS,
  { name: 'State', sortBy: ({ state }) => state, cell: ({ state }) => state && <State state={state} /> },
  {
    name: 'Why',
    kind: 'rest',
    cell: ({ why }) => (
      <details class="muted">
        <summary>
          <Sentence text={why?.detail ?? ''} />
        </summary>
      </details>
    ),
  },
];

export function MoveList({ moves }: { readonly moves: readonly Move[] }): JSX.Element {
  const columns = moves[0]?.state === undefined ? COLUMNS : PLANNED_COLUMNS;
  return (
    <>
      <Table label="List of moves" rows={moves} columns={columns} pageRows={25} />
      {columns === PLANNED_COLUMNS && (
        <footer class="muted">The counts under Why are those from before the layout began.</footer>
      )}
    </>
  );
}

function State({ state }: Pick<PlannedMove, 'state'>): JSX.Element {
  if (state === 'in_flight' || state === 'starts') return <Badge tone="info">{words(state)}</Badge>;
  return (
    <span title={WAITS[state].replaceAll('`', '')}>
      {state === 'slot' ? <Badge tone="plain">queued</Badge> : <Badge tone="warn">{words(state)}</Badge>}
    </span>
  );
}
