import { expect, it } from 'vitest';
import { addressOfEndpoint, parseAddress } from '../../../../src/platform/net/address.ts';

it.each([
  ['localhost:4700', { host: 'localhost', port: 4_700 }],
  ['stack_n1:7501', { host: 'stack_n1', port: 7_501 }],
  ['10.0.0.1:0', { host: '10.0.0.1', port: 0 }],
  ['[::1]:65535', { host: '::1', port: 65_535 }],
])('%s is an address', (text, address) => {
  expect(parseAddress(text)).toEqual(address);
});

it.each(['', 'localhost', ':4700', '::1:4700', '[::1]', 'a:65536', 'a:-1', 'a b:1', 'http://a:1'])(
  '"%s" is not an address',
  (text) => {
    expect(parseAddress(text)).toBeNull();
  },
);

it.each([
  ['a_b:1', 'a_b:1'],
  ['https://host', 'host:443'],
  ['wss://[::1]/', '[::1]:443'],
  ['http://host/', 'host:80'],
  ['https://host:7401', 'host:7401'],
  ['host', null],
  ['https://', null],
  ['https://host:0', null],
  ['https://host/path', null],
  ['https://ann@host', null],
])('the endpoint %s has the address %s', (endpoint, address) => {
  expect(addressOfEndpoint(endpoint)).toBe(address);
});
