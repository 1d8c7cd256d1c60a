import type { Cost, Evenness, Gain, LayoutHeader, Levels } from '../../../../placement/model/index.ts';
import { COPY_CAUSES } from '../../../../placement/model/layout/price.ts';
import { bytesText } from '../../../platform/text/byte-sizes.ts';
import { excerpt } from '../../framework/output/excerpt.ts';
import { counted, table } from '../../framework/output/output.ts';

const FIGURES: readonly (readonly [figure: keyof Evenness, name: string])[] = [
  ['shardsBreakingZones', 'shards that break a zone rule'],
  ['maxLeaderSpreadPerResource', 'leader spread of the worst resource'],
  ['leaderSpreadTotal', 'leader spread in total'],
  ['maxCopySpreadPerResource', 'copy spread of the worst resource'],
  ['copySpreadTotal', 'copy spread in total'],
  ['fullestBytes', 'fullest broker'],
];

/**
 * Returns lines on why a layout makes its copies, what the optional ones gain, and what its budget defers.
 */
export function priceLines({ price, gain, deferred }: LayoutHeader): string[] {
  const causes = COPY_CAUSES.flatMap((cause) =>
    price === undefined || price[cause].copies === 0
      ? []
      : `${costText(price[cause])} for ${cause === 'levelling' ? 'balance' : cause}`,
  );
  const lines = causes.length === 0 ? [] : [`price: ${causes.join(', ')}`];
  if (gain !== undefined) lines.push(`the optional moves buy: ${gainText(gain)}`);
  if (deferred !== undefined)
    lines.push(
      `over the budget: ${costText(deferred)}; the next layout goes on (evenkeel placement rebalance)`,
    );
  return lines;
}

function costText({ copies, bytes }: Cost): string {
  return counted(copies, 'copy', 'copies') + (bytes === 0 ? '' : ` (${bytesText(bytes)})`);
}

function gainText(gain: Gain): string {
  const changes = FIGURES.flatMap(([figure, name]) => {
    const [from, to] = [gain.without[figure], gain.with[figure]].map(
      figure === 'fullestBytes' ? bytesText : String,
    );
    return from === to ? [] : `${name} ${from} -> ${to}`;
  });
  return (
    changes.join(', ') || 'some brokers come nearer to their shares, but the worst spreads stay as they are'
  );
}

/** Returns the bytes on each broker before and after the moves of a plan, or nothing if they are not known. */
export function bytesTables({ bytesTotal: now, bytesAfterMoves: after }: Levels, wide: boolean): string[] {
  if (now === undefined || after === undefined) return [];
  const columns = [
    { name: 'BROKER', cell: (id: string) => id },
    { name: 'SIZE NOW', cell: (id: string) => bytesText(now[id] ?? 0) },
    { name: 'SIZE AFTER', cell: (id: string) => bytesText(after[id] ?? 0) },
  ];
  const change = (id: string): number => Math.abs((after[id] ?? 0) - (now[id] ?? 0));
  const { rows, rest } = excerpt(Object.keys(after), {
    noun: 'broker',
    order: (a, b) => change(b) - change(a),
    wide,
  });
  return [[table(columns, rows), ...rest].join('\n')];
}
