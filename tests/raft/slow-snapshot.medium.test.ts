import { expect, test } from 'vitest';
import {
  MemoryStorage,
  newGroup,
  RaftNode,
  type Entry,
  type RestoreSteps,
  type Snapshot,
  type StateMachine,
  type Transport,
} from '../../raft/index.ts';
import { SILENT_LOGGER } from '../../src/platform/logging/logger.ts';
import { SimNetwork, SimProcess, SimWorld } from '../../sim/index.ts';
import { PeerTransport } from '../../src/wire/peer/transport.ts';
import { identityOf } from '../support/clients/peer-client.ts';

const MIB = 1024 * 1024;
/** The transfer takes 40 s and has some 800 chunks, as that of 200 MiB does at 5 MiB/s. */
const STATE_BYTES = 10 * MIB;
const BYTES_PER_MS = MIB / 4_000;
const CHUNK_BYTES = 13 * 1024;
const PART = new Uint8Array(64 * 1024).fill(7);
const IDS = ['a', 'b', 'c'];

/** A counter with a large state. */
class LargeMachine implements StateMachine {
  applied = 0;

  apply(entries: readonly Entry[]): unknown[] {
    this.applied += entries.length;
    return entries.map(({ index }) => index);
  }

  snapshot(): Uint8Array {
    throw new Error('the state does not fit in one piece');
  }

  snapshotParts(): Iterator<Uint8Array> {
    return Array.from({ length: STATE_BYTES / PART.length }, () => PART).values();
  }

  restore(): void {
    this.snapshot();
  }

  *restoreInSteps(index: number): RestoreSteps {
    let bytes = 0;
    for (let chunk = yield 'chunk'; chunk !== null; chunk = yield 'chunk') bytes += chunk.length;
    expect(bytes).toBe(STATE_BYTES);
    this.applied = index;
  }
}

test('hazard 23: a large snapshot crosses a slow link while writes go on, and resumes after a cut at 95 %', async () => {
  const world = new SimWorld(1);
  const network = new SimNetwork(world, { lossyPaths: [] });
  const machines = new Map<string, LargeMachine>();
  const nodes = new Map<string, RaftNode>();
  /** The offsets that the slow member asked for. */
  const asked: number[] = [];
  const start = (id: string): void => {
    const process = new SimProcess(world, id, { life: 1, driftPart: 0, wallOffsetMs: 0 });
    const { clock, random } = process;
    const peers = new PeerTransport({
      ...{ net: network.netOf(process), clock, random, logger: SILENT_LOGGER },
      self: identityOf(id),
      listen: `${id}:1`,
      peers: new Map(IDS.map((peer) => [peer, `${peer}:1`])),
    });
    const places = IDS.map((peer) => {
      return [peer, { directory: identityOf(peer).directoryId, address: `${peer}:1` }];
    });
    const transport: Transport = {
      bind: (handler) => peers.bind(handler),
      configure: (configuration, place) => peers.configure(configuration, place),
      start: () => peers.start(),
      send: (messages) => peers.send(messages),
      fetchChunk: (peer: string, snapshot: Snapshot, offset: number) => {
        asked.push(offset);
        return peers.fetchChunk(peer, snapshot, offset);
      },
      isConnected: (peer) => peers.isConnected(peer),
      stop: () => peers.stop(),
    };
    const stateMachine = new LargeMachine();
    machines.set(id, stateMachine);
    void RaftNode.start({
      ...{ id, transport, stateMachine, clock, random, storage: new MemoryStorage() },
      directory: identityOf(id).directoryId,
      configuration: newGroup(Object.fromEntries(places)),
      limits: { trailingEntries: 10, snapshotEveryEntries: 100, snapshotChunkBytes: CHUNK_BYTES },
    }).then((node) => nodes.set(id, node));
  };
  const until = async (what: string, holds: () => boolean, ms = 20_000): Promise<void> => {
    await world.run({ untilMs: world.nowMs + ms, until: holds });
    expect(holds(), what).toBe(true);
  };

  start('a');
  start('b');
  const leader = (): RaftNode | undefined => [...nodes.values()].find((node) => node.state.noopApplied);
  await until('a leader', () => leader() !== undefined);
  const node = leader();
  if (node === undefined) throw new Error('no leader');
  let written = 0;
  const write = (): void => {
    node.propose(Uint8Array.of(1), Infinity).then(
      () => (written += 1),
      () => {},
    );
    world.schedule(100, 'write', write);
  };
  write();
  await until('a snapshot', () => node.status().snapshotIndex >= 100);

  for (const id of ['a', 'b']) network.link(id, 'c').bytesPerMs = BYTES_PER_MS;
  const { term } = node.state;
  const [writtenBefore, beganMs] = [written, world.nowMs];
  start('c');
  await until('95 %', () => (asked.at(-1) ?? 0) >= 0.95 * STATE_BYTES, 60_000);
  const before = asked.length;
  const setCut = (cut: boolean): void => {
    for (const id of ['a', 'b']) {
      network.setCut(id, 'c', cut);
      network.setCut('c', id, cut);
      if (cut) network.breakConnections(id, 'c');
    }
  };
  setCut(true);
  await world.run({ untilMs: world.nowMs + 15_000, until: () => false });
  setCut(false);
  const current = (): number => nodes.get('c')?.status().appliedIndex ?? 0;
  await until('the follower to catch up', () => current() > 0 && current() >= node.status().commitIndex - 2);

  expect(Math.min(...asked.slice(before))).toBeGreaterThan(0.9 * STATE_BYTES);
  expect(node.state, 'no heartbeat came too late').toMatchObject({ role: 'leader', term });
  expect((written - writtenBefore) / (world.nowMs - beganMs), 'writes went on').toBeGreaterThan(0.009);
});
