import type { JSX } from 'preact';
import type { ZoneLoss, ZoneTrade } from '../../../placement/model/index.ts';
import { dryRunCommand, tradeSentences } from '../../../src/views/zone-text.ts';
import { useQuery } from '../data/query.ts';
import { Card, Command, Sentence } from '../ui/parts.tsx';
import { Table, type Column } from '../ui/table.tsx';
import { numberText } from '../ui/text.ts';
import { countsRead } from './count-map.tsx';

const COLUMNS: readonly Column<ZoneLoss>[] = [
  { name: 'Zone', kind: 'name', cell: ({ zone }) => <Sentence text={zone} /> },
  { name: 'Shards hit', kind: 'number', cell: ({ shards }) => numberText(shards) },
  { name: 'One copy left', kind: 'number', cell: ({ withOneCopy }) => numberText(withOneCopy) },
  { name: 'No appends', kind: 'number', cell: ({ withoutAppends }) => numberText(withoutAppends) },
  { name: 'No copy', kind: 'number', cell: ({ withoutCopy }) => numberText(withoutCopy) },
];

/** What the loss of each zone would cost. A cluster without zones has no such card. */
export function ZonesCard(): JSX.Element | null {
  const { zoneLosses, zoneTrade } = useQuery(...countsRead('leaders')).data ?? {};
  if (zoneLosses === undefined) return null;
  return (
    <Card title="If a zone is lost">
      <Table label="List of zones" columns={COLUMNS} rows={zoneLosses} keyOf={({ zone }) => zone} />
      {zoneTrade && <Trade trade={zoneTrade} />}
    </Card>
  );
}

function Trade({ trade }: { readonly trade: ZoneTrade }): JSX.Element {
  return (
    <p class="notice row apart">
      <span>
        <Sentence text={`Note: ${tradeSentences(trade).join('; ')}.`} />
      </span>
      {trade.other && <Command line={dryRunCommand(trade.other)} />}
    </p>
  );
}
