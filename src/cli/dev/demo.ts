// What the console's buttons do under `dev`.
import { isServing, resourceKey, type Assignment } from '../../../placement/model/index.ts';
import { EvenkeelError } from '../../errors.ts';
import type { Demo } from '../../wire/index.ts';
import { sleep } from '../../platform/waits.ts';
import type { Dev } from './start.ts';

const MAX_RESOURCES = 6;
const MOVES_PER_RESOURCE = 3;
/**
 * How long the lopsided cluster stands still, and the time between the balancing of one resource and the
 * next, ms.
 */
const HOLD_MS = 5_000;
const STEP_MS = 2_500;
/** The most time for making the cluster lopsided, ms. */
const PATIENCE_MS = 60_000;
const POLL_MS = 50;
const REASON = 'the demo balances one resource at a time';

const SCENE_TEXTS = {
  lopsided: 'This is a demo.',
  hot: 'This is a demo. About twice a minute, one broker gets most of the traffic until the planner has balanced the load.',
  outage:
    'This is a demo. About twice a minute, it kills every node for a few seconds. The stream clicks goes on without them, and ledger stops.',
};

/** Returns the demo of a cluster. Its buttons work once the cluster has started. */
export function createDemo(dev: Dev, scene: keyof typeof SCENE_TEXTS, hasStarted: () => boolean): Demo {
  let isUnbalancing = false;
  return async (request) => {
    if (request.action === 'describe') return SCENE_TEXTS[scene];
    if (request.action === 'brokers') return dev.topology.brokers.map(({ id }) => id).join(' ');
    if (!hasStarted()) throw new EvenkeelError('unavailable', 'the cluster is still starting');
    if ('broker' in request) return (request.action === 'kill' ? kill : start)(dev, request.broker);
    if (isUnbalancing) throw new EvenkeelError('refused', 'the cluster is being made lopsided already');
    isUnbalancing = true;
    return unbalance(dev).finally(() => (isUnbalancing = false));
  };
}

async function kill({ group }: Dev, id: string): Promise<string> {
  const child = group.brokers.find(({ name }) => name === id);
  if (child === undefined) throw new EvenkeelError('refused', `evenkeel dev runs no broker named ${id}`);
  if (!child.running) return `${id} is killed already.`;
  await child.kill();
  return `${id} is killed. Its shards fail over if they have another copy in sync.`;
}

async function start({ group, topology, client }: Dev, id: string): Promise<string> {
  const broker = topology.brokers.find((one) => one.id === id);
  if (broker === undefined) throw new EvenkeelError('refused', `evenkeel dev has no broker named ${id}`);
  if (group.brokers.some(({ name, running }) => name === id && running))
    throw new EvenkeelError('refused', `${id} runs already`);
  group.startBrokers([broker]);
  const { policy } = await client.call('placement.policy.get');
  const later = policy.paused ? 'once you resume placement' : 'unless it has gone down too often';
  return `${id} is starting. It catches up, and gets its leaderships back ${later}.`;
}

/**
 * Piles leaderships of each resource onto one broker. The planner would undo that within seconds, so each resource is
 * paused, and the pauses end one after the other.
 */
async function unbalance(dev: Dev): Promise<string> {
  const { client, environment } = dev;
  const endMs = environment.clock.now() + PATIENCE_MS;
  const { items: brokers } = await client.call('broker.list');
  const targets = brokers.filter((broker) => isServing(broker) && !broker.drain).map(({ id }) => id);
  const { items: resources } = await client.call('resource.list');
  const { stops = [] } = await client.call('placement.status');
  // The demo's pause would replace that of the user.
  const paused = new Set(
    stops.flatMap(({ kind, name, reason }) => (kind === 'paused' && reason !== REASON ? name : [])),
  );
  const changed: string[] = [];
  for (const [i, { kind, name }] of resources.slice(0, MAX_RESOURCES).entries()) {
    const to = targets[i % targets.length] ?? '';
    const { items } = await client.call('shard.list', { kind, resource: name, broker: to || undefined });
    const rows = items.filter((row) => row.leader !== to && row.inSync.includes(to) && row.move === null);
    const resource = resourceKey({ kind, name });
    if (rows.length === 0 || paused.has(resource)) continue;
    await client.call('placement.pause', { resource, forMs: PATIENCE_MS, reason: REASON });
    changed.push(resource);
    for (const row of rows.slice(0, MOVES_PER_RESOURCE)) await handOver(dev, row, { to, endMs });
  }
  if (changed.length === 0)
    throw new EvenkeelError(
      'refused',
      'no leadership can move: that needs a second copy in sync, of a resource that is not paused',
    );
  for (const [i, resource] of changed.entries())
    await client.call('placement.pause', { resource, forMs: HOLD_MS + i * STEP_MS, reason: REASON });
  await client.call('placement.rebalance');
  const { policy } = await client.call('placement.policy.get');
  if (policy.paused) return 'The cluster is lopsided, and stays so until you resume placement.';
  if (policy.approval !== 'none') return 'The cluster is lopsided, and stays so until you approve the plan.';
  return 'The cluster is lopsided. In a few seconds the planner balances it, one resource at a time.';
}

/** Moves one leadership, and waits for the end of the move, because the policy may allow only one at a time. */
async function handOver(
  dev: Dev,
  { shard }: Assignment,
  { to, endMs }: { to: string; endMs: number },
): Promise<void> {
  const { client, environment } = dev;
  try {
    await client.call('move.start', { shard, to });
  } catch (error) {
    // A refusal is ignored: another move has the slot, or the broker may lead nothing now. The other shards
    // are enough for a demo.
    if (error instanceof EvenkeelError && error.code === 'refused') return;
    throw error;
  }
  while (environment.clock.now() < endMs) {
    if ((await client.call('shard.show', { shard })).assignment.move === null) return;
    await sleep(dev.environment.clock, POLL_MS, dev.signal);
  }
}
