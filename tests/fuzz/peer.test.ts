import { expect, test } from 'vitest';
import { statingVersions } from '../../src/wire/peer/versions.ts';
import { NO_MEMBERS, type Message } from '../../raft/index.ts';
import { createSystemClock } from '../../src/platform/clock.ts';
import { EvenkeelError } from '../../src/errors.ts';
import { SILENT_LOGGER } from '../../src/platform/logging/logger.ts';
import { createWebSocketNet } from '../../src/platform/net/websocket-net.ts';
import { createSystemRandom } from '../../src/platform/random.ts';
import {
  LANES,
  decodePeerFrame,
  encodeMessages,
  encodePeerFrame,
  type Lane,
} from '../../src/wire/peer/codec.ts';
import { PeerTransport } from '../../src/wire/peer/transport.ts';
import { Bell } from '../support/fakes/bell.ts';
import { Dice } from '../support/fuzz/dice.ts';
import { bareLane, greetedLane, helloOf, identityOf } from '../support/clients/peer-client.ts';
import { spoilBytes } from '../support/fuzz/spoil.ts';
import { scaled } from '../support/scale.ts';

/**
 * Hazard 38 against live peer sockets. `TEST_FUZZ_FRAMES=100000 TEST_FUZZ_SEED=7 npx vitest run tests/fuzz`
 * is the long run; each failure names its seed.
 */
const FRAMES = Number(process.env.TEST_FUZZ_FRAMES ?? scaled(3_000));
const SEED = Number(process.env.TEST_FUZZ_SEED ?? 1);
const SENDERS = 8;
/** The run itself needs some memory. A single false length that is trusted would need far more. */
const MAX_GROWTH_BYTES = 200 * 1024 * 1024;

const envelope = { from: 'b', to: 'a', term: 3 };
const members = Object.fromEntries(
  ['a', 'b', 'c'].map((id) => [
    id,
    { address: '127.0.0.1:1', directory: `directory of ${id}`, promote: false },
  ]),
);
const configuration = { ...NO_MEMBERS, members, voters: ['a', 'b'], learners: ['c'] };
const roster = { group: 'g', index: 0, configuration };
const entry = (index: number) =>
  ({ index, term: 3, kind: 'command', data: new Uint8Array(40).fill(index) }) as const;
const MESSAGES: readonly Message[] = [
  {
    ...envelope,
    type: 'append',
    prevIndex: 4,
    prevTerm: 2,
    commit: 3,
    entries: [entry(5), entry(6), entry(7)],
  },
  { ...envelope, type: 'vote', lastIndex: 9, lastTerm: 2, transfer: false },
  { ...envelope, type: 'appendReply', success: false, index: 5, hintIndex: 3, hintTerm: 1, lost: false },
  { ...envelope, type: 'heartbeat', commit: 2 ** 40, round: 70_000 },
  { ...envelope, type: 'readIndexReply', token: 7, index: null },
  {
    ...envelope,
    type: 'snapshot',
    snapshot: { meta: { index: 5, term: 3, configuration }, bytes: 100, crc: 7 },
  },
];

/** Valid frames, from which malformed ones are made. */
function seedFrames(): Uint8Array[] {
  const header = {
    clusterId: 'test',
    from: 'b',
    to: 'a',
    fromDirectory: 'directory of b',
    toDirectory: 'directory of a',
    bootId: statingVersions('boot 1 of b'),
  };
  return [
    ...encodeMessages(header, MESSAGES),
    ...MESSAGES.flatMap((message) => encodeMessages(header, [message])),
    ...LANES.map((lane) => encodePeerFrame({ ...helloOf(identityOf('b'), 'a', lane), roster })),
    encodePeerFrame({ kind: 'request', id: 1, method: 'echo', deadlineMs: 50, params: new Uint8Array(30) }),
    encodePeerFrame({ kind: 'answer', id: 1, result: new Uint8Array(30) }),
    encodePeerFrame({ kind: 'failure', id: 1, code: 'stale', message: 'm', data: '{}' }),
    Uint8Array.from([0x81, 0xa9, ...Buffer.from('__proto__'), 0x81, 0xa1, 0x78, 1]),
    new Uint8Array(20_000).fill(0x91),
    Uint8Array.of(0xdd, 0xff, 0xff, 0xff, 0xff),
    Uint8Array.of(0xc6, 0xff, 0xff, 0xff, 0xff),
  ];
}

test(`hazard 38: ${FRAMES} frames to live peer sockets, seed ${SEED}`, { timeout: 900_000 }, async () => {
  const delivered: Message[] = [];
  const bell = new Bell();
  const transport = new PeerTransport({
    net: createWebSocketNet(),
    clock: createSystemClock(),
    random: createSystemRandom(),
    logger: SILENT_LOGGER,
    self: identityOf('a'),
    listen: '127.0.0.1:0',
    // Nobody listens at these addresses: the test covers only incoming connections.
    peers: new Map([
      ['b', '127.0.0.1:1'],
      ['c', '127.0.0.1:1'],
    ]),
  });
  transport.bind({
    onMessages: (messages) => {
      delivered.push(...messages.filter((message) => message.from === 'c'));
      bell.ring();
    },
    onPeerUp() {},
    onPeerDown() {},
    onChunkAsked: () => Promise.resolve(null),
  });
  transport.serve('echo', (params) => Promise.resolve(params));
  await transport.start();
  // A member takes a newer roster from any peer, so a spoiled one could otherwise remove the well-behaved peer.
  transport.configure(configuration, { index: Number.MAX_SAFE_INTEGER, isCommitted: true });
  const { address } = transport;
  const honest = await greetedLane(address, identityOf('c'), 'a', 'control');
  const before = process.memoryUsage();
  let sent = 0;
  let drops = 0;

  async function sender(seed: number): Promise<void> {
    const dice = new Dice(seed);
    const frames = seedFrames();
    while (sent < FRAMES) {
      const lane: Lane = dice.pick(LANES);
      const greet = dice.below(10) > 0;
      // Another sender may replace this lane during its hello.
      const socket = await (
        greet ? greetedLane(address, identityOf('b'), 'a', lane) : bareLane(address, lane)
      ).catch(() => null);
      if (socket === null) continue;
      const closed = new Promise<void>((resolve) => socket.once('close', () => resolve()));
      for (let burst = 0; burst < 20 && socket.readyState === socket.OPEN && sent < FRAMES; burst += 1) {
        sent += 1;
        const frame = spoilBytes(dice, dice.pick(frames));
        socket.send(dice.below(50) === 0 ? Buffer.from(frame).toString('latin1') : frame);
        await new Promise((resolve) => setImmediate(resolve));
      }
      if (socket.readyState !== socket.OPEN) drops += 1;
      socket.terminate();
      await closed;
    }
  }

  await Promise.all(Array.from({ length: SENDERS }, (_, at) => sender(SEED * 1_000 + at)));
  const { rss, heapUsed } = process.memoryUsage();
  expect(sent).toBeGreaterThanOrEqual(FRAMES);
  expect(drops).toBeGreaterThan(FRAMES / 200);
  expect(heapUsed - before.heapUsed).toBeLessThan(MAX_GROWTH_BYTES);
  expect(rss - before.rss).toBeLessThan(MAX_GROWTH_BYTES);
  expect(({} as Record<string, unknown>).x).toBeUndefined();
  // The well-behaved peer still gets its messages through.
  const header = {
    clusterId: 'test',
    from: 'c',
    to: 'a',
    fromDirectory: 'directory of c',
    toDirectory: 'directory of a',
    bootId: statingVersions('boot 1 of c'),
  };
  const message: Message = { type: 'heartbeat', from: 'c', to: 'a', term: 1, commit: 0, round: 1 };
  for (const frame of encodeMessages(header, [message])) honest.send(frame);
  await bell.until(() => delivered.length > 0);
  expect(delivered).toEqual([message]);
  honest.terminate();
  await transport.stop();
});

test(`hazard 38: ${FRAMES * 20} frames to the codec, seed ${SEED}`, { timeout: 900_000 }, () => {
  const dice = new Dice(SEED);
  const frames = seedFrames();
  let taken = 0;
  for (let left = FRAMES * 20; left > 0; left -= 1) {
    const frame = spoilBytes(dice, dice.pick(frames));
    try {
      decodePeerFrame(frame);
      taken += 1;
    } catch (error) {
      if (!(error instanceof EvenkeelError) || error.code !== 'protocol_error') throw error;
    }
  }
  // Some changes only touch data, and the frame stays valid.
  expect(taken).toBeGreaterThan(0);
  expect(taken).toBeLessThan(FRAMES * 10);
});
