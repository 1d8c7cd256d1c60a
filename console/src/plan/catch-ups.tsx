import type { JSX } from 'preact';
import type { AdminResult } from '../../../src/client/index.ts';
import { timeLeftText } from '../../../src/views/catch-up-text.ts';
import { useQuery } from '../data/query.ts';
import { BrokerLink, Card, ShardLink } from '../ui/parts.tsx';
import { Table, type Column } from '../ui/table.tsx';
import { numberText } from '../ui/text.ts';

type Row = NonNullable<AdminResult<'shard.show'>['catchUps']>[number] & { readonly shard: string };

const rateText = (perSecond: number | null): string => (perSecond === null ? '–' : numberText(perSecond));

const COLUMNS: readonly Column<Row>[] = [
  { name: 'Shard', kind: 'name', cell: ({ shard }) => <ShardLink shard={shard} /> },
  { name: 'To', kind: 'name', cell: ({ broker }) => <BrokerLink id={broker} /> },
  { name: 'Records left', kind: 'number', cell: ({ recordsLeft }) => numberText(recordsLeft) },
  { name: 'Copied a second', kind: 'number', cell: ({ copiedPerSecond }) => rateText(copiedPerSecond) },
  { name: 'Appended a second', kind: 'number', cell: ({ appendedPerSecond }) => rateText(appendedPerSecond) },
  { name: 'Time left', kind: 'number', cell: (row) => timeLeftText(row) ?? '–' },
];

/** The destinations of all moves that are copying. */
export function MoveCatchUps(): JSX.Element {
  const moves = useQuery('move.list', {}).data?.items ?? [];
  return <CatchUps rows={moves.flatMap(({ shard, catchUp }) => (catchUp ? { shard, ...catchUp } : []))} />;
}

/** The copies of one shard that are out of sync. */
export function ShardCatchUps({ shard }: { readonly shard: string }): JSX.Element {
  const copies = useQuery('shard.show', { shard }).data?.catchUps ?? [];
  return <CatchUps rows={copies.map((copy) => ({ shard, ...copy }))} />;
}

function CatchUps({ rows }: { readonly rows: readonly Row[] }): JSX.Element | null {
  if (rows.length === 0) return null;
  return (
    <Card title="Being copied">
      <Table label="Progress of copying" rows={rows} columns={COLUMNS} pageRows={25} />
    </Card>
  );
}
