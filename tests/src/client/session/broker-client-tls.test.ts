import { expect, test } from 'vitest';
import {
  BrokerClient,
  createSystemClock,
  createSystemRandom,
  createWebSocketNet,
} from '../../../../src/client/index.ts';
import { withTls } from '../../../../src/platform/tls/tls.ts';
import { TestAuthority, TestKeys } from '../../../support/certificates.ts';

test('a broker that does not trust a node is told why it cannot connect', async (context) => {
  const net = createWebSocketNet();
  const keys = new TestKeys(await (await TestAuthority.create()).issue('member/n1'));
  const listener = await net.listen('127.0.0.1:0', { routes: {}, tls: { keys, allowPlain: false } });
  context.onTestFinished(() => listener.close());
  const refusal = await new Promise<Error>((onRefused) => {
    const client = new BrokerClient({
      ...{ net: withTls(net, {}), clock: createSystemClock(), random: createSystemRandom() },
      ...{ endpoints: [listener.address], clusterId: 'test', registration: { id: 'b1', addresses: {} } },
      handlers: { onRefused },
    });
    context.onTestFinished(() => client.stop());
    client.start();
  });
  expect(refusal.message).toContain('its certificate is not signed by a trusted CA');
});
