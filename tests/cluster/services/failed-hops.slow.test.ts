import { Agent, type IncomingMessage } from 'node:http';
import { Socket } from 'node:net';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { takeHop } from '../../../src/client/http/hop-proof.ts';
import { RequestCounts } from '../../../src/client/worker/request-counts.ts';
import { until } from '../../support/processes/cluster.ts';
import { startHttpService, watchOpenRequests } from '../../support/worlds/http-service.ts';

function watchFailedHops() {
  const spy = vi.spyOn(RequestCounts.prototype, 'hopFailed');
  onTestFinished(() => spy.mockRestore());
  return spy.mock.calls;
}

describe('a hop counts against its owner', () => {
  it('if the address refuses connections', async () => {
    const [failed, { service, w1, w2 }] = [watchFailedHops(), await startHttpService()];
    await w2.ask();
    await new Promise((resolve) => w1.server.close(resolve).closeAllConnections());
    service.options = { timeoutMs: 1_000, idempotent: true };
    await w2.ask();
    expect(failed).toContainEqual(['w1']);
  });

  it('if another worker refuses at its address', async () => {
    const [failed, { service, w1, w2 }] = [watchFailedHops(), await startHttpService()];
    const mark = new WeakMap<IncomingMessage, string>();
    service.before = async ({ id, request }) => id === 'w1' && mark.set(request, takeHop(request)!.mark);
    w1.server.removeAllListeners('request').on('request', (request, response) => {
      const refusal = { 'evenkeel-refused': mark.get(request), 'evenkeel-refused-by': 'another-key' };
      response.writeHead(421, refusal).end();
    });
    service.options = { timeoutMs: 1_000 };
    await w2.ask();
    expect(failed).toContainEqual(['w1']);
  });

  it('not if the owner answers with a refusal', async () => {
    const [failed, { cluster, service, w2 }] = [watchFailedHops(), await startHttpService()];
    service.before = async ({ id }) => id === 'w1' && cluster.move('one', 0, 'w3');
    expect({ body: (await w2.ask('x')).body, failed }).toEqual({ body: 'w3:x', failed: [] });
  });

  it('not if the caller leaves while the connection opens', async () => {
    const [failed, { service, w2 }] = [watchFailedHops(), await startHttpService()];
    const open = watchOpenRequests();
    const call = w2.open().on('error', () => {});
    const agent = new Agent();
    agent.createConnection = () => (call.destroy(), Object.assign(new Socket(), { connecting: true }));
    service.options = { agent };
    const arrival = Promise.withResolvers<IncomingMessage>();
    service.before = async ({ request }) => arrival.resolve(request);
    call.end();
    const { socket } = await arrival.promise;
    await until('the end of the call', async () => socket.destroyed && open() === 0);
    expect(failed).toEqual([]);
  });
});

it('an owner leaves it to the sender to close an idle connection', async () => {
  const { service, w2 } = await startHttpService();
  const sockets: Socket[] = [];
  service.work = async ({ request, response }) => (sockets.push(request.socket), response.end());
  const agent = new Agent({ keepAlive: true, timeout: 60_000 });
  onTestFinished(() => agent.destroy());
  service.options = { agent };
  await w2.ask();
  await until('an idle connection', async () => Object.keys(agent.freeSockets).length > 0);
  const [sender] = Object.values(agent.freeSockets).flat();
  expect(sender!.timeout).toBeGreaterThan(30_000);
  expect(sockets[0]!.timeout).toBeGreaterThan(2 * sender!.timeout!);
});
