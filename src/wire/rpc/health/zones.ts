import type { ZoneBreach } from '../../../views/index.ts';

/** Returns the check of the zone policies `majority` and `zone`; none if no resource has one. */
export function zoneChecks(
  breaches: readonly ZoneBreach[] | null,
): { name: string; ok: boolean; detail: string }[] {
  if (breaches === null) return [];
  const detail = breaches.map(breachText).sort().join('; ');
  return [{ name: 'zones', ok: detail === '', detail: detail || 'every shard keeps its zone policy' }];
}

function breachText({ policy, shards, first: { shard, zone, inZone, copies } }: ZoneBreach): string {
  const count = shards === 1 ? '1 shard breaks' : `${shards} shards break`;
  const example = `${shard} has ${inZone} of its ${copies} copies in zone ${zone}`;
  return policy === 'majority'
    ? `${count} the zone policy majority: ${example}, and loses its majority with that zone; run brokers in enough zones, or choose another policy`
    : `${count} the zone policy ${policy}: ${example}, and none in another zone that has brokers; see evenkeel placement plan`;
}
