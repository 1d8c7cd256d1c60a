import { expect, it } from 'vitest';
import { keyReader } from '../../../src/sidecar/request-key.ts';

it.each([
  ['Müller', 'Müller'],
  ['Möller', 'Möller'],
  [Buffer.from('Müller').toString('latin1'), 'Müller'],
  [Buffer.from('東京').toString('latin1'), '東京'],
  ['a+b%20c', 'a+b%20c'],
  ['', null],
  [undefined, null],
])('the header %j has the key %j', (value, key) =>
  expect(keyReader('x-customer')({ headers: { 'x-customer': value } })).toBe(key),
);

it.each([
  ['[?&]user=([^&]+)', '/?user=Ann+Lee', 'Ann Lee'],
  ['[?&]user=([^&]+)', '/?a=1&user=Ann%20Lee', 'Ann Lee'],
  ['[?&]user=([^&]+)', '/a+b?user=Ann%2BLee', 'Ann+Lee'],
  ['[?&]user=([^&]+)', '/?user=who?', 'who?'],
  ['\\?(.+)', '/?a+b', 'a b'],
  ['^/visits/([^/?]+)', '/visits/Ann+Lee?a=b+c', 'Ann+Lee'],
  ['^/visits/([^/]+)', '/visits/Ann+Lee?page=2', 'Ann+Lee'],
  ['^/visits/(.+)', '/visits/ann%3F?page=%zz', 'ann?'],
  ['^/visits/([^/]+)', '/visits/?page=2', null],
  ['^/(?:visits/(?<key>[^/?]+)|about)', '/about', null],
  ['^/visits/([^/?]+)', '/other', null],
  ['^/visits/([^/?]+)', '/visits/%zz', undefined],
])('%s finds in %s the key %j', (pattern, url, key) =>
  expect(keyReader(new RegExp(pattern))({ url, headers: {} })).toBe(key),
);
