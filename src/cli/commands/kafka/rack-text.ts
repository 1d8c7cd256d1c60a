import type { RackFigures } from '../../../kafka/index.ts';
import { tradeSentences, type ZoneWords } from '../../../views/zone-text.ts';
import { lossTable } from '../placement/zone-text.ts';

const KAFKA_WORDS: ZoneWords = {
  zone: 'rack',
  shard: 'partition',
  appends: 'writes',
  setting: ({ zonePolicy }) => `a plan with --zone-policy ${zonePolicy}`,
};

/** Returns the table of what the loss of each rack would cost, or nothing without racks. */
export function rackLossLines({ rackLosses }: RackFigures, before = rackLosses): string[] {
  return rackLosses === undefined ? [] : [lossTable(rackLosses, KAFKA_WORDS, before)];
}

export function rackTradeLines({ rackTrade }: RackFigures): string[] {
  return rackTrade === undefined ? [] : tradeSentences(rackTrade, KAFKA_WORDS).map((text) => `note: ${text}`);
}
