import type { JSX } from 'preact';
import type { Assignment } from '../../../placement/model/index.ts';
import type { AdminParams, AdminResult } from '../../../src/client/index.ts';
import { bytesText } from '../../../src/platform/text/byte-sizes.ts';
import { moveStepText } from '../../../src/views/move-text.ts';
import { readOf, type Read } from '../data/query.ts';
import { session } from '../data/session.ts';
import { useStore } from '../data/store.ts';
import { Badge, BrokerLink, Sentence, ShardLink } from '../ui/parts.tsx';
import { Table, type Column } from '../ui/table.tsx';
import { compactText, HARM, splitResource } from '../ui/text.ts';
import { shardStateOf, type ShardState } from './state.ts';

/** Selects shards, as in the address of the view of shards. */
export type ShardFilter = Readonly<
  Partial<Record<'resource' | 'leader' | 'broker' | 'q' | 'unhealthy' | 'affected' | 'top' | 'after', string>>
>;

export function shardsRead(filter: ShardFilter, limit: number): Read<'shard.list'> {
  const { resource, leader, broker, q = '', unhealthy, affected, top, after } = filter;
  const { kind, name } = splitResource(resource ?? '');
  return readOf('shard.list', {
    ...(name && { resource: name, kind }),
    ...(leader && { leader }),
    ...(broker && { broker }),
    ...(q.trim() && { search: q.trim() }),
    ...(top && { top: top as AdminParams<'shard.list'>['top'] }),
    ...(after && { after }),
    unhealthy: (unhealthy ?? affected) !== undefined,
    ...(affected !== undefined && { affected: true }),
    withProblems: true,
    limit,
  });
}

type Row = Assignment & { readonly seen: ShardState; readonly upInSync: readonly string[] };

const SHARD: Column<Row> = {
  name: 'Shard',
  kind: 'name',
  sortBy: ({ shard }) => shard,
  cell: ({ shard }) => <ShardLink shard={shard} />,
};
const STATE: Column<Row> = {
  name: 'State',
  kind: 'text',
  sortBy: ({ seen }) => HARM[seen.tone],
  cell: ({ seen: { text, tone, why } }) =>
    tone === 'good' ? (
      text
    ) : (
      <>
        <Badge tone={tone}>{text}</Badge>{' '}
        {(tone === 'bad' || text === 'unknown') && (
          <span class="muted">
            <Sentence text={why} />
          </span>
        )}
      </>
    ),
};
const LEADER: Column<Row> = {
  name: 'Leader',
  kind: 'name',
  sortBy: ({ leader }) => leader,
  cell: ({ leader }) => <BrokerLink id={leader} />,
};
const FOLLOWERS: Column<Row> = { name: 'Followers', cell: (row) => <Followers row={row} /> };
const moveColumn = (role: string): Column<Row> => ({
  name: 'Move',
  kind: 'text',
  sortBy: (row) => moveText(row, role),
  cell: (row) => moveText(row, role) ?? '–',
});
const EPOCH: Column<Row> = {
  name: 'Epoch',
  kind: 'number',
  sortBy: ({ epoch }) => epoch,
  cell: ({ epoch }) => epoch,
};

function measureColumns(
  rows: readonly Row[],
  name: string,
  key: 'load' | 'sizeBytes',
  format: (amount: number) => string,
): Column<Row>[] {
  if (rows.every((row) => row[key] === undefined)) return [];
  return [
    {
      name,
      kind: 'number',
      sortBy: (row) => row[key],
      cell: (row) => (row[key] === undefined ? '–' : format(row[key])),
    },
  ];
}

/** @param props.isWorstFirst - orders the shards by their harm to clients, and not as the node has. */
export function ShardTable(props: {
  readonly list: AdminResult<'shard.list'>;
  readonly pageRows: number;
  readonly isWorstFirst: boolean;
}): JSX.Element {
  const { items, problems = {}, conditions = {}, upInSync, onlyServices: ofService } = props.list;
  const isStale = useStore(session).staleSinceMs !== null;
  const rows = items.map((row): Row => ({
    ...row,
    upInSync: upInSync?.[row.shard] ?? row.inSync,
    seen: shardStateOf(conditions[row.shard], {
      lacksCopy: problems[row.shard] === 'too_few_in_sync',
      isStale,
    }),
  }));
  // A hand-over does not count, or rows would jump while shards move.
  const harm = ({ seen }: Row): number => Math.max(HARM.info, HARM[seen.tone]);
  return (
    <Table
      label="List of shards"
      rows={props.isWorstFirst ? rows.toSorted((a, b) => harm(b) - harm(a)) : rows}
      columns={[
        SHARD,
        STATE,
        ofService ? { ...LEADER, name: 'Owner' } : LEADER,
        ...(!ofService && rows.some(({ replicas }) => replicas.length > 1) ? [FOLLOWERS] : []),
        moveColumn(ofService ? 'ownership' : 'leadership'),
        EPOCH,
        ...measureColumns(rows, 'Load', 'load', compactText),
        ...measureColumns(rows, 'Size', 'sizeBytes', bytesText),
      ]}
      keyOf={({ shard }) => shard}
      pageRows={props.pageRows}
    />
  );
}

function Followers({
  row: { leader, replicas, inSync, upInSync, failedCopies },
}: {
  readonly row: Row;
}): JSX.Element {
  return (
    <div class="row">
      {replicas
        .filter((id) => id !== leader)
        .map((id) =>
          failedCopies?.some(({ broker }) => broker === id) === true ? (
            <Badge key={id} tone="bad">
              {id} failed
            </Badge>
          ) : upInSync.includes(id) ? (
            <span key={id}>{id}</span>
          ) : (
            <Badge key={id} tone="warn">
              {id} {inSync.includes(id) ? 'down' : 'out of sync'}
            </Badge>
          ),
        )}
    </div>
  );
}

function moveText({ move, aim, leader }: Assignment, role: string): string | null {
  if (move !== null) return `${move.role === 'leader' ? role : 'copy'} to ${move.to}, ${moveStepText(move)}`;
  if (aim === undefined) return null;
  return `planned: ${aim.leader === leader ? `copies on ${aim.replicas.join(', ')}` : `${role} to ${aim.leader}`}`;
}
