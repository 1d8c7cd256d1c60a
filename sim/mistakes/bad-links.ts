// The links between three nodes fail for good, in ways that let heartbeats pass. If two running nodes have a sound link, a
// client with all endpoints must get its writes acknowledged within a stated time, and from then on.
import { AdminClient } from '../../src/client/index.ts';
import { EvenkeelError } from '../../src/errors.ts';
import { playOut } from '../world/play.ts';
import { SimRandom } from '../world/random.ts';
import type { SimWorld } from '../world/world.ts';
import { Machines } from './machines.ts';
import { Nodes } from './nodes.ts';

/** A sound quorum takes writes at most this long after the faults have begun, ms. */
export const TAKES_WRITES_AFTER_MS = 45_000;
const LONGEST_MS = 900_000;
const IDS = ['n1', 'n2', 'n3'];
const MTU_BYTES = 1_400;
/** They make an entry larger than the MTU. */
const LABELS = Object.fromEntries(Array.from({ length: 28 }, (_, at) => [`key${at}`, 'x'.repeat(60)]));

const FAULTS = ['sound', 'cut', 'dropsLarge'] as const;
type Fault = (typeof FAULTS)[number];

export interface BadLinks {
  /** Whether the node with the bad links is the Raft leader when they fail. */
  readonly isLeader: boolean;
  /** For its link to each of the other two nodes, the fault on the way out and on the way back. */
  readonly links: readonly (readonly [out: Fault, back: Fault])[];
  /** Whether the last of the other nodes has been away, and needs a snapshot. */
  readonly needsSnapshot: boolean;
}

export function drawBadLinks(seed: number): BadLinks {
  const random = new SimRandom(seed);
  const link = (): [Fault, Fault] => {
    const out = random.pick(FAULTS);
    return [out, random.chance(0.6) ? out : random.pick(FAULTS)];
  };
  return { isLeader: random.chance(0.75), links: [link(), link()], needsSnapshot: random.chance(0.3) };
}

/** Plays one scene, and throws if the invariant is broken. */
export function playBadLinks(world: SimWorld, scene: BadLinks): Promise<void> {
  return playOut(world, play(world, scene), LONGEST_MS);
}

/** Without a sound quorum, the Raft leader must stay, since it renews the leases. It has one bad link, to the second node. */
export function playNoSoundQuorum(world: SimWorld, third: 'dead' | 'behindBadLink'): Promise<void> {
  const scene = async (): Promise<void> => {
    const { machines, nodes, write } = await form(world);
    const { node } = nodes;
    const [second, last] = IDS.filter((id) => id !== node.nodeId) as [string, string];
    const harmBoth = (a: string, b: string, fault: Fault): void => {
      harm(machines, a, b, fault);
      harm(machines, b, a, fault);
    };
    harmBoth(node.nodeId, second, 'dropsLarge');
    if (third === 'dead') machines.kill(last);
    else {
      harmBoth(node.nodeId, last, 'cut');
      harmBoth(second, last, 'dropsLarge');
    }
    const { term } = node.leadership();
    for (const endMs = world.nowMs + 2 * TAKES_WRITES_AFTER_MS; world.nowMs < endMs; await world.pause(1_000))
      await write([node.nodeId]);
    const now = node.leadership();
    if (!now.established || now.term !== term) throw new Error('the Raft leader has made way for nobody');
  };
  return playOut(world, scene(), LONGEST_MS);
}

interface Formed {
  readonly machines: Machines;
  readonly nodes: Nodes;
  readonly clientOf: (ids: readonly string[]) => AdminClient;
  /** Makes a large write and a read with a new client, as a command does. Returns whether both have succeeded. */
  readonly write: (ids: readonly string[]) => Promise<boolean>;
}

async function form(world: SimWorld): Promise<Formed> {
  const machines = new Machines(world);
  machines.network.passesHeaders = true;
  const platform = machines.begin('operator');
  const clientOf = (ids: readonly string[]): AdminClient =>
    new AdminClient({ ...platform, endpoints: ids.map((id) => `${id}:7401`) });
  const nodes = new Nodes(machines, IDS, clientOf(IDS));
  const raft = { electionTimeoutMs: 1_000, heartbeatMs: 100, trailingEntries: 0 };
  for (const id of IDS) nodes.settings.set(id, { raft });
  await nodes.formEmpty();
  await world.pause(3_000);
  let writes = 0;
  const write = async (ids: readonly string[]): Promise<boolean> => {
    const client = clientOf(ids);
    try {
      await client.call('resource.create', { name: `r${++writes}`, shards: 1, labels: LABELS });
      await client.call('resource.list');
      return true;
    } catch (error) {
      if (error instanceof EvenkeelError && error.retriable) return false;
      throw error;
    } finally {
      client.close();
    }
  };
  return { machines, nodes, clientOf, write };
}

async function play(world: SimWorld, { isLeader, links, needsSnapshot }: BadLinks): Promise<void> {
  const { machines, nodes, clientOf, write } = await form(world);
  const leader = nodes.node.nodeId;
  const bad = isLeader ? leader : IDS.find((id) => id !== leader)!;
  const others = IDS.filter((id) => id !== bad).toSorted(
    (a, b) => Number(b === leader) - Number(a === leader),
  );
  const away = needsSnapshot ? [others[1]!] : [];
  for (const id of away) {
    machines.kill(id);
    for (let n = 0; n < 20; n++) await write([bad, ...others]);
    await clientOf([leader]).call('raft.snapshot', {});
  }
  for (const [at, [out, back]] of links.entries()) {
    harm(machines, bad, others[at]!, out);
    harm(machines, others[at]!, bad, back);
  }
  const beganAtMs = world.nowMs;
  await nodes.restart(away);
  // The limit holds for writes that begin after it, since an earlier one may have used its own time up.
  for (; world.nowMs < beganAtMs + 2 * TAKES_WRITES_AFTER_MS; await world.pause(1_000)) {
    const afterMs = Math.round(world.nowMs - beganAtMs);
    if (!(await write([bad, ...others])) && afterMs >= TAKES_WRITES_AFTER_MS)
      throw new Error(
        `${others.join(' and ')} are a sound quorum, but a write after ${afterMs} ms has failed`,
      );
  }
}

function harm({ network }: Machines, from: string, to: string, fault: Fault): void {
  if (fault === 'cut') network.setCut(from, to, true);
  if (fault === 'dropsLarge') network.link(from, to).maxFrameBytes = MTU_BYTES;
}
