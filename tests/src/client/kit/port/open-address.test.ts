import { expect, it } from 'vitest';
import { BrokerPort } from '../../../../../src/client/kit/port/port.ts';
import { createSystemClock } from '../../../../../src/platform/clock.ts';
import { SILENT_LOGGER } from '../../../../../src/platform/logging/logger.ts';
import { lazyNet } from '../../../../../src/platform/net/lazy-net.ts';

const BASE = { id: 'b1', clusterId: 'test', net: lazyNet(), clock: createSystemClock(), log: SILENT_LOGGER };

it.each([
  [{ listen: '0.0.0.0:7601' }, /give tlsDir .*insecure/],
  [{ listen: '[::]:7601' }, /give tlsDir .*insecure/],
  [{ listen: 'b1:7601', insecure: false }, /give tlsDir .*insecure/],
  [{ listen: 'b1:7601', tlsDir: 'keys', copyTls: 'accept' }, /require TLS.*insecure/],
] as const)('a broker refuses the unprotected address of %j', (options, advice) => {
  expect(() => new BrokerPort({ ...BASE, ...options })).toThrow(
    expect.objectContaining({ code: 'insecure_listen', message: expect.stringMatching(advice) }),
  );
});

it.each([
  { listen: '127.0.0.1:0' },
  { listen: '[::1]:0', tlsDir: 'keys', copyTls: 'accept' },
  { listen: '0.0.0.0:7601', tlsDir: 'keys' },
  { listen: '0.0.0.0:7601', insecure: true },
  { listen: '0.0.0.0:7601', tlsDir: 'keys', copyTls: 'accept', insecure: true },
] as const)('a broker takes %j', (options) => {
  expect(() => new BrokerPort({ ...BASE, ...options })).not.toThrow();
});
