import { expect, test } from 'vitest';
import { SILENT_LOGGER } from '../../../../src/platform/logging/logger.ts';
import { SimNetwork, SimProcess, SimWorld } from '../../../../sim/index.ts';
import { PeerTransport } from '../../../../src/wire/peer/transport.ts';
import { identityOf } from '../../../support/clients/peer-client.ts';

const MIB = 1024 * 1024;
/** A speed at which 1 MiB takes ten seconds. */
const SLOW_BYTES_PER_MS = MIB / 10_000;

/** A follower (a) that passes calls on to the leader (b), over links that the test slows down. */
async function followerAndLeader() {
  const world = new SimWorld(1);
  const network = new SimNetwork(world, { lossyPaths: [] });
  const addresses = { a: 'a:1', b: 'b:1' };
  const member = (id: 'a' | 'b') => {
    const process = new SimProcess(world, id, { life: 1, driftPart: 0, wallOffsetMs: 0 });
    const transport = new PeerTransport({
      net: network.netOf(process),
      clock: process.clock,
      random: process.random,
      logger: SILENT_LOGGER,
      self: identityOf(id),
      listen: addresses[id],
      peers: new Map(Object.entries(addresses)),
    });
    void transport.start();
    return transport;
  };
  const [a, b] = [member('a'), member('b')];
  await world.run({ untilMs: 5_000, until: () => a.isConnected('b') && b.isConnected('a') });
  /** Makes a call and returns how it ended within this many ms of virtual time. */
  const outcome = async (call: Promise<Uint8Array>, ms: number): Promise<unknown> => {
    let end: unknown = 'open';
    const note = (value: unknown): void => void (end = value);
    void call.then((result) => note(result.byteLength), note);
    await world.run({ untilMs: world.nowMs + ms, until: () => end !== 'open' });
    return end;
  };
  return { a, b, network, outcome };
}

const bytes = (length: number): Uint8Array => new Uint8Array(length);

test("a broker's heartbeat does not wait for a large response on a slow link", async () => {
  const { a, b, network, outcome } = await followerAndLeader();
  b.serve('shard.explain', () => Promise.resolve(bytes(4 * MIB)));
  b.serve('broker.heartbeat', () => Promise.resolve(bytes(100)));
  network.link('b', 'a').bytesPerMs = SLOW_BYTES_PER_MS;
  const large = a.call('b', 'shard.explain', bytes(10), 60_000);
  expect(await outcome(large, 1_000)).toBe('open');
  expect(await outcome(a.call('b', 'broker.heartbeat', bytes(200), 10_000), 1_000)).toBe(100);
  expect(await outcome(large, 50_000)).toBe(4 * MIB);
});

test("a broker's heartbeat neither waits for large requests on a slow link nor is refused because of them", async () => {
  const { a, b, network, outcome } = await followerAndLeader();
  b.serve('command.propose', () => Promise.resolve(bytes(1)));
  b.serve('broker.heartbeat', () => Promise.resolve(bytes(100)));
  network.link('a', 'b').bytesPerMs = SLOW_BYTES_PER_MS;
  const propose = () => a.call('b', 'command.propose', bytes(MIB), 300_000);
  for (let time = 0; time < 17; time++) propose().catch(() => {});
  expect(await outcome(propose(), 1_000)).toMatchObject({ code: 'overloaded' });
  expect(await outcome(a.call('b', 'broker.heartbeat', bytes(200), 10_000), 1_000)).toBe(100);
});

test('a member refuses reports that pile up long before it refuses heartbeats', async () => {
  const { a, b, network, outcome } = await followerAndLeader();
  b.serve('broker.report', () => Promise.resolve(bytes(1)));
  b.serve('broker.heartbeat', () => Promise.resolve(bytes(100)));
  network.link('a', 'b').bytesPerMs = 1_000;
  // A thousand shards each, which is how the broker's client splits its reports.
  const report = () => a.call('b', 'broker.report', bytes(200_000), 60_000);
  const ends = Array.from({ length: 50 }, report);
  for (const end of ends) end.catch(() => {});
  expect(await outcome(report(), 10)).toMatchObject({ code: 'overloaded' });
  // Within the 4 s of a lease, at a megabyte a second.
  expect(await outcome(a.call('b', 'broker.heartbeat', bytes(200), 10_000), 3_000)).toBe(100);
});
