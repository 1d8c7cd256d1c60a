import type { Levels, ZoneLoss } from '../../../../placement/model/index.ts';
import { CLUSTER_WORDS, dryRunCommand, tradeSentences, type ZoneWords } from '../../../views/zone-text.ts';
import { table } from '../../framework/output/output.ts';

/** Returns what the loss of each zone would cost, and what the zone policy does. */
export function zoneLines({ zoneLosses, zoneTrade }: Levels): string[] {
  return [
    ...(zoneLosses === undefined ? [] : ['', lossTable(zoneLosses, CLUSTER_WORDS)]),
    ...(zoneTrade === undefined ? [] : ['', ...tradeSentences(zoneTrade).map((text) => `note: ${text}`)]),
    ...(zoneTrade?.other ? [`note: to see what that would copy: ${dryRunCommand(zoneTrade.other)}`] : []),
  ];
}

/**
 * Returns the table of what the loss of each zone would cost.
 * @param before If given, a figure that differs from it is shown as `0 -> 24`.
 */
export function lossTable(losses: readonly ZoneLoss[], words: ZoneWords, before = losses): string {
  const figure =
    (key: Exclude<keyof ZoneLoss, 'zone'>) =>
    (loss: ZoneLoss): string | number => {
      const was = before.find(({ zone }) => zone === loss.zone)?.[key] ?? 0;
      return before === losses ? loss[key] : [...new Set([was, loss[key]])].join(' -> ');
    };
  return table<ZoneLoss>(
    [
      { name: `LOSS OF ${words.zone.toUpperCase()}`, cell: ({ zone }) => zone },
      { name: `${words.shard.toUpperCase()}S HIT`, cell: figure('shards') },
      { name: 'ONE COPY LEFT', cell: figure('withOneCopy') },
      { name: `NO ${words.appends.toUpperCase()}`, cell: figure('withoutAppends') },
      { name: 'NO COPY', cell: figure('withoutCopy') },
    ],
    losses,
  );
}
