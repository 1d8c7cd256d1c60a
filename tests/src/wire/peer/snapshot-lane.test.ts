import { expect, test } from 'vitest';
import { NO_MEMBERS, type Snapshot } from '../../../../raft/index.ts';
import { SILENT_LOGGER } from '../../../../src/platform/logging/logger.ts';
import { SimNetwork, SimProcess, SimWorld } from '../../../../sim/index.ts';
import {
  decodeChunk,
  decodeChunkRequest,
  encodeChunk,
  encodeChunkRequest,
} from '../../../../src/wire/peer/chunks.ts';
import { PeerTransport } from '../../../../src/wire/peer/transport.ts';
import { identityOf } from '../../../support/clients/peer-client.ts';

const PATH = '/peer/snapshots';
const CONFIGURATION = { ...NO_MEMBERS, voters: ['a', 'b'] };
const SNAPSHOT: Snapshot = {
  meta: { index: 9, term: 2, configuration: CONFIGURATION },
  bytes: 1_000,
  crc: 5,
};
const KIB = 1024;

/** Member a fetches from member b, which answers with as many bytes as the offset says, and at 0 with none. */
async function connected() {
  const world = new SimWorld(1);
  const network = new SimNetwork(world, { lossyPaths: [] });
  const addresses = { a: 'a:1', b: 'b:1' };
  const told: string[] = [];
  const asked: unknown[] = [];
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
    transport.bind({
      onMessages: (messages) => told.push(...messages.map(({ type }) => `${id} got ${type}`)),
      onPeerUp: (peer) => told.push(`${id}: ${peer} is up`),
      onPeerDown: (peer) => told.push(`${id}: ${peer} is down`),
      onChunkAsked: (peer, snapshot, offset) => {
        asked.push({ peer, snapshot, offset });
        return Promise.resolve(offset === 0 ? null : new Uint8Array(offset).fill(7));
      },
    });
    void transport.start();
    return transport;
  };
  const [a, b] = [member('a'), member('b')];
  await world.run({ untilMs: 5_000, until: () => a.isConnected('b') && b.isConnected('a') });
  const run = (ms: number, until: () => boolean): Promise<unknown> =>
    world.run({ untilMs: world.nowMs + ms, until });
  /** The sizes of the chunks that came, in order. */
  const ends: unknown[] = [];
  const fetch = (offset: number): void =>
    void a.fetchChunk('b', SNAPSHOT, offset).then(
      (chunk) => ends.push(chunk?.byteLength ?? null),
      () => ends.push('lost'),
    );
  const fetched = async (offset: number): Promise<unknown> => {
    const before = ends.length;
    fetch(offset);
    await run(5_000, () => ends.length > before);
    return ends[before];
  };
  return { a, b, run, network, told, asked, ends, fetch, fetched };
}

test('a member fetches chunks of a snapshot from a peer, or learns that it has none', async () => {
  const { fetched, asked } = await connected();
  expect(await fetched(256 * KIB)).toBe(256 * KIB);
  expect(await fetched(0)).toBeNull();
  expect(asked[0]).toEqual({ peer: 'a', snapshot: SNAPSHOT, offset: 256 * KIB });
});

test('hazard 23: messages do not wait behind chunks on a slow link', async () => {
  const { b, run, network, told, ends, fetch } = await connected();
  // A chunk takes ten seconds.
  network.link('b', 'a').bytesPerMs = 25;
  for (let chunk = 0; chunk < 4; chunk += 1) fetch(256 * KIB);
  await run(2_000, () => false);
  b.send([{ type: 'heartbeat', from: 'b', to: 'a', term: 1, commit: 0, round: 1 }]);
  await run(100, () => told.includes('a got heartbeat'));
  expect([told.at(-1), ends]).toEqual(['a got heartbeat', []]);
  await run(50_000, () => ends.length === 4);
  expect(ends).toEqual([1, 2, 3, 4].map(() => 256 * KIB));
});

test('hazard 24: losing the socket for chunks loses only the requests under way, not the peer', async () => {
  const { a, network, told, fetched } = await connected();
  expect(await fetched(KIB)).toBe(KIB);
  const before = [...told];
  network.setRefused('b', PATH, true);
  expect(await fetched(KIB)).toBe('lost');
  expect([a.isConnected('b'), told]).toEqual([true, before]);
  network.setRefused('b', PATH, false);
  expect(await fetched(KIB)).toBe(KIB);
  expect(told).toEqual(before);
});

test('a request for a chunk ends when the link closes while the socket for chunks is being opened', async () => {
  const { a, run, ends, fetch } = await connected();
  fetch(KIB);
  await Promise.all([a.stop(), run(5_000, () => ends.length > 0)]);
  expect(ends).toEqual(['lost']);
});

test('hazard 24: a chunk that lies about its offset, or has one wrong bit, is refused', () => {
  const chunk = Uint8Array.of(1, 2, 3);
  const sent = encodeChunk(512, chunk);
  expect([...(decodeChunk(512, sent) ?? [])]).toEqual([1, 2, 3]);
  expect(() => decodeChunk(256, sent)).toThrow(/at byte 256 has a wrong checksum/);
  for (let bit = 0; bit < sent.length * 8; bit += 1) {
    const changed = Uint8Array.from(sent);
    changed[bit >> 3] = (changed[bit >> 3] ?? 0) ^ (1 << (bit & 7));
    expect(() => decodeChunk(512, changed), `bit ${bit}`).toThrow(/wrong checksum/);
  }
});

test('a request for a chunk with bytes after its end is refused, and so is an answer with only a checksum', () => {
  const request = encodeChunkRequest({ snapshot: SNAPSHOT, offset: 0 });
  expect(() => decodeChunkRequest(Uint8Array.of(...request, 0))).toThrow('bytes after its last value');
  expect(() => decodeChunk(0, encodeChunk(0, new Uint8Array()))).toThrow('wrong checksum');
});
