import type { JSX } from 'preact';
import type { CopyCause, Evenness, LayoutHeader } from '../../../placement/model/index.ts';
import { bytesText } from '../../../src/platform/text/byte-sizes.ts';
import { Card } from '../ui/parts.tsx';
import { Table } from '../ui/table.tsx';
import { counted, numberText } from '../ui/text.ts';

const CAUSES: Readonly<Record<CopyCause, string>> = {
  drain: 'Needed: one for each copy on a broker that drains',
  repair: 'Needed: they replace lost copies',
  zones: 'Optional: they fix a zone rule',
  levelling: 'Optional: they balance counts or disks',
};

const GAINS: Readonly<Record<keyof Evenness, string>> = {
  maxLeaderSpreadPerResource: 'Spread of leaders, worst resource',
  leaderSpreadTotal: 'Spread of leaders, in total',
  maxCopySpreadPerResource: 'Spread of copies, worst resource',
  copySpreadTotal: 'Spread of copies, in total',
  shardsBreakingZones: 'Shards that break a zone rule',
  fullestBytes: 'Size of the fullest broker',
};

/** The copies of a layout by cause, and what the optional ones buy. */
export function PriceCards({
  layout: { id, price, gain, deferred },
}: {
  readonly layout: LayoutHeader;
}): JSX.Element | null {
  if (price === undefined && deferred === undefined) return null;
  const costs = [
    ...(Object.keys(CAUSES) as CopyCause[]).map((cause) => ({
      text: CAUSES[cause],
      copies: 0,
      bytes: 0,
      ...price?.[cause],
    })),
    ...(deferred ? [{ text: 'Left for later by the budget', ...deferred }] : []),
  ].filter(({ copies }) => copies > 0);
  const gains = (Object.keys(GAINS) as (keyof Evenness)[]).filter(
    (key) => gain?.with[key] !== gain?.without[key],
  );
  const format = (key: keyof Evenness, amount = 0): string =>
    (key === 'fullestBytes' ? bytesText : numberText)(amount);
  const dated = <span class="muted">As it was when layout {id} was made</span>;
  return (
    <div class="halves">
      <Card title="The price of the layout" aside={dated}>
        <Table
          label="Copies by cause"
          rows={costs}
          columns={[
            { name: 'Cause', kind: 'text', cell: ({ text }) => text },
            { name: 'Copies', kind: 'number', cell: ({ copies }) => counted(copies, 'copy', 'copies') },
            {
              name: 'Data',
              kind: 'number',
              cell: ({ bytes }) => (bytes === 0 ? 'unknown' : bytesText(bytes)),
            },
          ]}
        />
      </Card>
      {gains.length > 0 && (
        <Card title="What the optional moves buy" aside={dated}>
          <Table
            label="The cluster without and with the optional moves"
            rows={gains}
            columns={[
              { name: 'Figure', kind: 'text', cell: (key) => GAINS[key] },
              { name: 'Without them', kind: 'number', cell: (key) => format(key, gain?.without[key]) },
              { name: 'With them', kind: 'number', cell: (key) => format(key, gain?.with[key]) },
            ]}
          />
        </Card>
      )}
    </div>
  );
}
