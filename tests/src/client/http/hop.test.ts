import { once } from 'node:events';
import { Agent, createServer, get } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { NO_BODY } from '../../../../src/client/http/body.ts';
import { callerOfRequest } from '../../../../src/client/http/caller.ts';
import { Hop } from '../../../../src/client/http/hop.ts';
import { parseOrigin } from '../../../../src/client/http/worker-address.ts';
import { VirtualClock } from '../../../support/fakes/virtual-clock.ts';

it.each([
  { isOwnerUp: false, idempotent: false, limitMs: 1_000 },
  { isOwnerUp: true, idempotent: true, limitMs: 1_000 },
  { isOwnerUp: true, idempotent: false, limitMs: 10_000 },
])('a hop that is superseded while it connects is cut off after its silence: %j', async (scene) => {
  const server = createServer().listen(0, '127.0.0.1');
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, 'listening');
  const address = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  get(address).on('error', () => {});
  const [request, response] = await once(server, 'request');
  const [clock, agent] = [new VirtualClock(), new Agent()];
  const options = { origin: parseOrigin(address)!, agent, clock, idempotent: scene.idempotent, waitMs: 1 };
  const hop = new Hop(callerOfRequest(request, response, NO_BODY), options);
  const failure = hop.run().catch((error) => error.code);
  hop.superseded(scene);
  await once(server, 'request');
  const [socket] = Object.values(agent.sockets).flat();

  await clock.advance(scene.limitMs - 1);
  expect(socket!.destroyed).toBe(false);
  await clock.advance(1);
  expect(await failure).toBe('outcome_unknown');
});
