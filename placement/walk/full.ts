import { compareStrings, whyNoNewLeaders, zonesOf } from '../model/index.ts';
import { startMove } from './moves.ts';
import { byRule, type Pass } from './pass.ts';
import type { Entry } from './queue.ts';

/**
 * Handles moves to full brokers when nothing else moves. If they wait for each other in a ring, one shard goes by
 * way of a broker with free capacity, which costs one more copy. Otherwise they are listed.
 */
export function resolveFull(pass: Pass, blocked: readonly Entry[]): void {
  const { brokers } = pass.cluster;
  const free = [...brokers.keys()].filter(
    (id) =>
      pass.isLive(id) &&
      pass.isHeard(id) &&
      pass.hasCapacity(id) &&
      whyNoNewLeaders(brokers.get(id)) === null,
  );
  // A follower's detour is cheaper: it moves no leadership twice.
  const leads = ({ row, drops }: Entry): number => Number(drops === row.leader);
  for (const entry of ringOf(pass, blocked).sort((a, b) => leads(a) - leads(b))) {
    const { row, drops } = entry;
    const zones = (id: string): number =>
      zonesOf([id, ...row.replicas.filter((one) => one !== drops)], brokers);
    const [via] = free
      .filter((id) => !row.replicas.includes(id) && !pass.failures(row).some(({ to }) => to === id))
      .filter((id) => pass.mayHold(row, id) && zones(id) >= Math.min(2, zonesOf(row.replicas, brokers)))
      .filter((to) => pass.stopped.by({ ...entry, to }) === undefined)
      .sort((a, b) => zones(b) - zones(a) || compareStrings(a, b));
    if (via === undefined) continue;
    const detail = `${entry.to} is in a ring of full brokers: it goes by way of ${via}, which costs one more copy`;
    const role = drops === row.leader ? 'leader' : 'follower';
    startMove(pass, row, { ...entry, role, from: drops, to: via }, byRule('detour', detail));
    return;
  }
  for (const { row, to } of blocked) {
    const until =
      pass.cluster.facts.layout?.discarded === true
        ? 'the moves that would free it were discarded'
        : 'no copy can leave it first';
    pass.wait(row, 'no_room', `${to} is at maxShards ${brokers.get(to ?? '')?.maxShards}, and ${until}`);
  }
}

/** Returns moves of which each frees the destination of the one before, and the first that of the last; or none. */
function ringOf({ cluster }: Pass, blocked: readonly Entry[]): Entry[] {
  // A broker above its cap is still full after one copy has left.
  let open = blocked.filter(
    ({ drops }) => drops !== null && cluster.copiesOn(drops) === cluster.brokers.get(drops)?.maxShards,
  );
  let leaving: Map<string | null, Entry>;
  for (;;) {
    const from = (leaving = new Map(open.map((entry) => [entry.drops, entry])));
    if (open.every(({ to }) => from.has(to))) break;
    open = open.filter(({ to }) => from.has(to));
  }
  const path: Entry[] = [];
  for (let next = open[0]; next !== undefined; next = leaving.get(next.to)) {
    if (path.includes(next)) return path.slice(path.indexOf(next));
    path.push(next);
  }
  return [];
}
