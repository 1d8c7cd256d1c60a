import { once } from 'node:events';
import { Agent, type IncomingMessage, type ServerResponse } from 'node:http';
import { Socket } from 'node:net';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { RequestCounts } from '../../../src/client/worker/request-counts.ts';
import { until } from '../../support/processes/cluster.ts';
import { startHttpService } from '../../support/worlds/http-service.ts';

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

  it('not if the owner answers with a refusal', async () => {
    const [failed, { cluster, service, w2 }] = [watchFailedHops(), await startHttpService()];
    service.before = async ({ id }) => id === 'w1' && cluster.move('one', 0, 'w3');
    expect({ body: (await w2.ask('x')).body, failed }).toEqual({ body: 'w3:x', failed: [] });
  });

  it('not if the caller leaves while the connection opens', async () => {
    const [failed, { service, w2 }] = [watchFailedHops(), await startHttpService()];
    const call = w2.open().on('error', () => {});
    const agent = new Agent();
    agent.createConnection = () => (call.destroy(), Object.assign(new Socket(), { connecting: true }));
    service.options = { agent };
    call.end();
    const [, response] = (await once(w2.server, 'request')) as [IncomingMessage, ServerResponse];
    await until('the end of the call', async () => response.destroyed && service.open === 0);
    expect(failed).toEqual([]);
  });
});
