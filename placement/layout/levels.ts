import type { Levels, Snapshot } from '../model/index.ts';
import { Brokers } from './brokers.ts';
import { Shards } from './shards.ts';

/** Counts leaders and copies as the rows have them. Spreads compare live brokers only. */
export function levelsOf(snapshot: Snapshot): Levels {
  const [brokers, shards] = [new Brokers(snapshot.brokers), new Shards(snapshot)];
  const byId = (counts: Int32Array): Record<string, number> =>
    Object.fromEntries(brokers.rows.map(({ id }, b) => [id, counts[b]!]));
  const spreadOf = (counts: Int32Array): number => {
    const live = brokers.liveList.map((b) => counts[b]!);
    return live.length === 0 ? 0 : Math.max(...live) - Math.min(...live);
  };
  const [allLed, allCopies] = [brokers.counts(), brokers.counts()];
  let [leaderSpread, copySpread, zones] = [0, 0, Infinity];
  const leaders = shards.resourceKeys.map((key, r) => {
    const [led, copies] = [brokers.counts(), brokers.counts()];
    for (const row of shards.rows.slice(shards.first[r], shards.first[r + 1])) {
      if (row === undefined) continue;
      const set = row.replicas.map((id) => brokers.indexOf(id));
      for (const counts of [led, allLed]) counts[brokers.indexOf(row.leader)]!++;
      for (const counts of [copies, allCopies]) for (const b of set) counts[b]!++;
      zones = Math.min(zones, new Set(set.map((b) => brokers.zone[b])).size);
    }
    leaderSpread = Math.max(leaderSpread, spreadOf(led));
    copySpread = Math.max(copySpread, spreadOf(copies));
    return [key, byId(led)] as const;
  });
  return {
    leaders: Object.fromEntries(leaders),
    leadersTotal: byId(allLed),
    copiesTotal: byId(allCopies),
    maxLeaderSpreadPerResource: leaderSpread,
    leaderSpreadTotal: spreadOf(allLed),
    copySpreadTotal: spreadOf(allCopies),
    maxCopySpreadPerResource: copySpread,
    minZonesPerShard: zones === Infinity ? 0 : zones,
  };
}
