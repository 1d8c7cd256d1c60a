import { compareStrings, splitShard, type Step } from '../../../placement/model/index.ts';

/** A plan with at most this many steps is not reordered, because the steps fit into one entry. */
const FEW_STEPS = 100;

/**
 * Reorders the steps so that the new shards of each resource are grouped by their brokers. Each entry then
 * concerns few brokers, and each broker gets and confirms many shards in one message. Other steps keep their
 * places, because a step may need the slot or the capacity that an earlier step frees.
 */
export function inWriteOrder(steps: readonly Step[]): readonly Step[] {
  if (steps.length <= FEW_STEPS) return steps;
  const byResource = new Map<string, Map<string, Step[]>>();
  for (const step of steps) {
    if (step.step !== 'place') continue;
    const { resource } = splitShard(step.shard);
    const groups = byResource.getOrInsertComputed(resource, () => new Map());
    const [leader, follower = ''] = step.next.replicas;
    groups.getOrInsert(`${leader} ${follower}`, []).push(step);
  }
  const placed = [...byResource.values()]
    .flatMap((groups) => [...groups].sort(([a], [b]) => compareStrings(a, b)).flatMap(([, group]) => group))
    .values();
  return steps.map((step) => (step.step === 'place' ? (placed.next().value ?? step) : step));
}
