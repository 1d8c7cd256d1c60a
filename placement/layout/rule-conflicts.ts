import { mayHold, splitShard, type RuleConflict } from '../model/index.ts';
import { RANK } from './brokers.ts';
import type { Cluster } from './cluster.ts';
import { insteadOf } from './conflicts.ts';
import type { Places } from './objective.ts';
import { NONE } from './sets.ts';
import { rounded, type Shares } from './shares.ts';
import type { Targets } from './targets.ts';
import { copyParts, zoneRule } from './zones.ts';

/** States what constraints, leader zones, caps and resting brokers cost once the layout is reached. */
export function ruleConflictsOf(cluster: Cluster, targets: Targets, end: Places): RuleConflict[] {
  const { brokers, shards, pools, waiting, unplaceable } = cluster;
  const lackRoom = [...waiting, ...unplaceable].filter(({ reason }) => reason === 'no_room');
  const full = new Set(lackRoom.map(({ shard }) => splitShard(shard).resource));
  const rows: RuleConflict[] = [];
  const add = (row: Omit<RuleConflict, 'detail'>, details: readonly string[]): unknown =>
    details.length > 0 && rows.push({ ...row, detail: details.join('; ') });
  shards.resourceKeys.forEach((resource, r) => {
    if (pools[r]!.excluded.length > 0)
      add({ rule: 'constraints', resource }, ofConstraints(cluster, targets, r, full.has(resource)));
    if (pools[r]!.leaderZones.length > 0)
      add({ rule: 'leader_zones', resource }, ofLeaderZones(cluster, r, end));
  });
  const total = end.copies.tally(brokers.counts());
  for (const b of brokers.liveList.filter((each) => total[each]! > brokers.cap[each]!)) {
    const why =
      brokers.takes[b] === 1
        ? 'no other broker can take the rest'
        : `${brokers.standing(b)} keeps them there`;
    add({ rule: 'max_shards', broker: brokers.id(b) }, [
      `it keeps ${total[b]} copies, above its maxShards ${brokers.cap[b]}: ${why}`,
    ]);
  }
  for (const b of cluster.resting) {
    add({ rule: 'resting', broker: brokers.id(b) }, [
      `its leaderships are away (${brokers.standing(b)}), and no copy is made to balance them`,
    ]);
  }
  return rows;
}

function ofConstraints(cluster: Cluster, targets: Targets, r: number, isFull: boolean): string[] {
  const [{ brokers }, pool, resource] = [cluster, cluster.pools[r]!, cluster.shards.resources[r]!];
  const { shards, replicationFactor } = resource;
  const { factor, policy } = targets.zones[r]!;
  const possible = Math.min(replicationFactor, brokers.liveList.length);
  const zones = Math.min(factor, brokers.zones.length);
  const absent = brokers.rows.filter((row, b) => brokers.live[b] === 0 && mayHold(row, resource));
  const clashes = [
    factor < possible &&
      `${shards * (replicationFactor - factor)} of its ${shards * replicationFactor} copies are missing or stay on other brokers`,
    pool.zones.length < zones && `a shard spans at most ${pool.zones.length} of ${zones} possible zones`,
    isFull && 'their maxShards leave no room for all its copies',
    factor < possible &&
      absent.length > 0 &&
      `matching but not live: ${absent.map(({ id }) => id).join(', ')}`,
  ].filter((text) => text !== false);
  if (clashes.length === 0) return [];
  const [own, level] = [pool, brokers].map((among) => {
    const parts = copyParts(among, zoneRule(among, policy, Math.min(possible, among.liveList.length)));
    return range(rounded(parts.map((part) => part * shards)), among.liveList);
  });
  const price =
    factor === 0 ? [] : [`each of these brokers should hold ${own} of its copies${insteadOf(own, level)}`];
  return [
    `its constraints allow ${pool.liveList.length} of ${brokers.liveList.length} live brokers`,
    ...clashes,
    ...price,
  ];
}

function ofLeaderZones({ pools, shards, brokers }: Cluster, r: number, { leader }: Places): string[] {
  const { leaderZones, leading, open, rank } = pools[r]!;
  const count = shards.resources[r]!.shards;
  const best = rank[leading[0] ?? brokers.nowhere]!;
  const away = leader
    .subarray(shards.first[r], shards.first[r + 1])
    .filter((b) => b !== NONE && brokers.rows[b]!.zone !== leaderZones[best]);
  const skipped =
    best > 0 ? [`no broker in zone ${leaderZones.slice(0, best).join(' or ')} can take its leaderships`] : [];
  if (best >= leaderZones.length) return skipped;
  const able = open.filter((b) => rank[b]! < RANK.damped);
  const [own, level] = [leading, able].map((among) => range(brokers.sharesAmong(among, count), among));
  return [
    ...skipped,
    leading.length < able.length &&
      `zone ${leaderZones[best]} has ${leading.length} of ${able.length} brokers, and each should lead ${own} of its ${count} shards${insteadOf(own, level)}`,
    away.length > 0 &&
      `${away.length} of its leaders stay outside zone ${leaderZones[best]}, for a cap, a cordon or the lack of a copy in sync`,
  ].filter((text) => text !== false);
}

function range({ floor, ceiling }: Shares, among: readonly number[]): string {
  return [
    ...new Set([Math.min(...among.map((b) => floor[b]!)), Math.max(...among.map((b) => ceiling[b]!))]),
  ].join(' to ');
}
