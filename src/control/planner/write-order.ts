import { compareStrings, splitShard, type Step } from '../../../placement/model/index.ts';

/** A plan with no more steps keeps its order, since they fit into one entry. */
const FEW_STEPS = 100;

/**
 * Returns the steps with the new shards of each resource ordered by their brokers. An entry then concerns few brokers,
 * and each of them gets and confirms many shards in one message. Other steps keep their places: a step may need the slot
 * or the capacity that an earlier one frees.
 */
export function inWriteOrder(steps: readonly Step[]): readonly Step[] {
  if (steps.length <= FEW_STEPS) return steps;
  const byResource = new Map<string, Map<string, Step[]>>();
  for (const step of steps) {
    if (step.step !== 'place') continue;
    const { resource } = splitShard(step.shard);
    const groups = byResource.get(resource) ?? new Map<string, Step[]>();
    byResource.set(resource, groups);
    const [leader, follower = ''] = step.next.replicas;
    const brokers = `${leader} ${follower}`;
    const group = groups.get(brokers) ?? [];
    groups.set(brokers, group);
    group.push(step);
  }
  const placed = [...byResource.values()]
    .flatMap((groups) => [...groups].sort(([a], [b]) => compareStrings(a, b)).flatMap(([, group]) => group))
    .values();
  return promotionsFirst(steps.map((step) => (step.step === 'place' ? (placed.next().value ?? step) : step)));
}

/** Lets a failover pass the new shards right before it. Those free nothing that it could need. */
function promotionsFirst(steps: readonly Step[]): Step[] {
  const ordered: Step[] = [];
  let passed: Step[] = [];
  const catchUp = (): void => {
    for (const step of passed) ordered.push(step);
    passed = [];
  };
  for (const step of steps) {
    if (step.step !== 'place' && step.step !== 'promote') catchUp();
    (step.step === 'place' ? passed : ordered).push(step);
  }
  catchUp();
  return ordered;
}
