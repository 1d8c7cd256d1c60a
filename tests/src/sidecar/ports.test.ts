import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { parseAddress } from '../../../src/platform/net/address.ts';
import { findPorts } from '../../../src/sidecar/ports.ts';

it('chooses different ports that the system gives to no other process while the program starts', async () => {
  const found = await findPorts({ '--listen': '0.0.0.0:0', '--program-port': '127.0.0.1:0' });
  const [own, program] = found.map((address) => parseAddress(address)!);
  expect([own!.host, program!.host]).toEqual(['0.0.0.0', '127.0.0.1']);
  expect(own!.port).not.toBe(program!.port);
  for (const { port } of [own!, program!]) {
    expect(port).toBeGreaterThanOrEqual(20_000);
    expect(port).toBeLessThan(32_768);
  }
});

it('names the option whose port is in use', async () => {
  const other = createServer().listen(0, '127.0.0.1');
  onTestFinished(() => void other.close());
  await once(other, 'listening');
  const address = `127.0.0.1:${(other.address() as AddressInfo).port}`;
  await expect(findPorts({ '--listen': '127.0.0.1:0', '--program-port': address })).rejects.toThrow(
    `cannot listen on ${address} (--program-port): the port is in use`,
  );
});
