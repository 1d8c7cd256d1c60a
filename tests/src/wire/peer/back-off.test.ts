import { expect, test } from 'vitest';
import { SILENT_LOGGER } from '../../../../src/platform/logging/logger.ts';
import { SimNetwork, SimProcess, SimWorld } from '../../../../sim/index.ts';
import { PeerTransport } from '../../../../src/wire/peer/transport.ts';
import { identityOf } from '../../../support/clients/peer-client.ts';

test('a member that was away for long is looked for as often as any, once it has been back', async () => {
  const world = new SimWorld(1);
  const network = new SimNetwork(world, { lossyPaths: [] });
  const members = ['a', 'b'].map((id) => {
    const process = new SimProcess(world, id, { life: 1, driftPart: 0, wallOffsetMs: 0 });
    return new PeerTransport({
      net: network.netOf(process),
      clock: process.clock,
      random: process.random,
      logger: SILENT_LOGGER,
      self: identityOf(id),
      listen: `${id}:1`,
      peers: new Map([
        ['a', 'a:1'],
        ['b', 'b:1'],
      ]),
    });
  });
  const areConnected = () => members[0]?.isConnected('b') === true && members[1]?.isConnected('a') === true;
  /** Nobody gets through for so long. */
  const beAwayFor = async (ms: number): Promise<void> => {
    for (const host of ['a', 'b']) network.setRefused(host, '/peer', true);
    await world.run({ untilMs: world.nowMs + ms });
    expect(areConnected()).toBe(false);
    for (const host of ['a', 'b']) network.setRefused(host, '/peer', false);
  };
  const connectWithin = async (ms: number): Promise<boolean> => {
    await world.run({ untilMs: world.nowMs + ms, until: areConnected });
    return areConnected();
  };
  for (const member of members) void member.start();
  expect(await connectWithin(1_000)).toBe(true);
  await beAwayFor(60_000);
  expect(await connectWithin(2_000)).toBe(true);
  await beAwayFor(100);
  expect(await connectWithin(200)).toBe(true);
  await Promise.all(members.map((member) => member.stop()));
});
