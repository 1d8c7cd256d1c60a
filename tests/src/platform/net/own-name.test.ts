import { expect, test } from 'vitest';
import { EvenkeelError } from '../../../../src/errors.ts';
import { createWebSocketNet } from '../../../../src/platform/net/websocket-net.ts';
import { waitingForOwnName } from '../../../../src/platform/net/own-name.ts';
import { flush } from '../../../raft/support/outcome.ts';
import { VirtualClock } from '../../../support/fakes/virtual-clock.ts';

test('a listener waits while its name is unknown or has an old address, and tells each reason once', async () => {
  const failures = ['EAI_AGAIN', 'ENOTFOUND', 'ENOTFOUND', 'EADDRNOTAVAIL'];
  const listen = async (address) => {
    const errno = failures.shift();
    if (errno === undefined) return { address };
    throw new EvenkeelError('invalid_argument', errno, { errno });
  };
  const clock = new VirtualClock();
  const reasons = [];
  const listening = waitingForOwnName({ listen }, clock, (reason) => reasons.push(reason)).listen(
    'pod:1',
    {},
  );
  await flush();
  await clock.advance(5_000);
  expect(await listening).toEqual({ address: 'pod:1' });
  expect(reasons.map((reason) => reason.split(': ')[1])).toEqual(['EAI_AGAIN', 'ENOTFOUND', 'EADDRNOTAVAIL']);
});

test('an IP address that this machine does not have is an error at once', async () => {
  const net = waitingForOwnName(createWebSocketNet(), new VirtualClock(), () => expect.unreachable());
  await expect(net.listen('192.0.2.1:0', { routes: {} })).rejects.toMatchObject({
    code: 'invalid_argument',
    data: { errno: 'EADDRNOTAVAIL' },
  });
});
