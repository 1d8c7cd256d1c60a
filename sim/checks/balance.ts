import { MODES, splitShard } from '../../placement/model/index.ts';
import { hasWorkerLabel } from '../../placement/model/broker/workers.ts';
import type { AssignmentRow, BrokerRow, StateView } from '../../src/state/index.ts';
import { CACHE, SERVICE } from '../scenario.ts';

/**
 * Returns the brokers that store records, which are all but the workers. Workers and their shards have checks
 * of their own.
 */
export function storingBrokers({ brokers }: StateView): BrokerRow[] {
  return [...brokers.values()].filter(({ labels }) => !hasWorkerLabel(labels));
}

/** Returns the shards of the brokers that store records. */
export function storedShards({ assignments }: StateView): AssignmentRow[] {
  return assignments
    .list()
    .filter(({ shard }) => [SERVICE, CACHE].every((name) => !shard.startsWith(`stream:${name}/`)));
}

/**
 * Describes what is not balanced in a cluster of equal live brokers without faults. Returns `null` if all is
 * balanced.
 */
export function unbalancedPart(state: StateView): string | null {
  for (const broker of state.brokers.values()) {
    if (broker.lifecycle !== 'live') return `broker ${broker.id} is ${broker.lifecycle}`;
    const mode = MODES.find((name) => broker[name] !== undefined);
    if (mode !== undefined) return `the ${mode} of broker ${broker.id} has not ended`;
    if (broker.shutdown ?? broker.disk) return `broker ${broker.id} is ${broker.shutdown ?? broker.disk}`;
  }
  const ids = storingBrokers(state).map(({ id }) => id);
  const leaders = new Counts(ids);
  for (const resource of state.resources.values()) {
    if (resource.name === SERVICE || resource.name === CACHE) continue;
    const own = new Counts(ids);
    const ownCopies = new Counts(ids);
    for (let n = 0; n < resource.shards; n++) {
      const row = state.assignments.get(`${resource.kind}:${resource.name}/${n}`);
      if (row === undefined) return `${resource.name}/${n} is placed nowhere`;
      const wrong = wrongWith(row, resource.replicationFactor);
      if (wrong !== null) return `${row.shard} ${wrong}`;
      own.add(row.leader);
      leaders.add(row.leader);
      for (const id of row.replicas) ownCopies.add(id);
    }
    if (own.spread > 1) return `${resource.name} is led ${own.text}`;
    if (ownCopies.spread > 1) return `${resource.name} is copied ${ownCopies.text}`;
  }
  // The totals of copies are not checked, because single moves cannot always balance them. The planner has
  // its own tests for them.
  return leaders.spread > 1 ? `leaders in total are ${leaders.text}` : null;
}

function wrongWith(row: AssignmentRow, replicationFactor: number): string | null {
  if (row.state !== 'active') return `is ${row.state}`;
  if (row.move !== null) return `is being moved to ${row.move.to} (${row.move.step})`;
  if (row.replicas.length !== replicationFactor) return `has ${row.replicas.length} copies`;
  return row.inSync.length === replicationFactor ? null : `has ${row.inSync.length} copies in sync`;
}

/** Counts for each broker. */
class Counts {
  readonly #counts: Map<string, number>;

  constructor(ids: readonly string[]) {
    this.#counts = new Map(ids.map((id) => [id, 0]));
  }

  add(id: string): void {
    this.#counts.set(id, (this.#counts.get(id) ?? 0) + 1);
  }

  get spread(): number {
    const counts = [...this.#counts.values()];
    return Math.max(...counts) - Math.min(...counts);
  }

  get text(): string {
    return [...this.#counts].map(([id, count]) => `${id}=${count}`).join(',');
  }
}

/** The brokers that are not simply live, and the shards that take no writes or move, as lines of a failure message. */
export function troubledPart({ brokers, resources, assignments }: StateView): string[] {
  const lines: string[] = [];
  for (const broker of brokers.values()) {
    const states = [
      broker.lifecycle,
      ...MODES.filter((mode) => broker[mode] !== undefined),
      broker.shutdown,
      broker.disk,
    ];
    const text = states.filter((state) => state !== undefined).join(', ');
    if (text !== 'live') lines.push(`${broker.id} is ${text}`);
  }
  for (const { shard, state, leader, replicas, inSync, move, failures } of assignments.list()) {
    const { minInSync = 1 } = resources.get(splitShard(shard).resource) ?? {};
    const serves = state === 'active' && inSync.includes(leader) && brokers.get(leader)?.lifecycle !== 'down';
    if (serves && inSync.length >= minInSync && move === null && failures === undefined) continue;
    const copies = `replicas ${replicas.join(' ')}, in sync ${inSync.join(' ')}`;
    lines.push(
      `${shard} ${state}: leader ${leader}, ${copies} ${JSON.stringify({ move: move ?? undefined, failures })}`,
    );
  }
  return lines;
}
