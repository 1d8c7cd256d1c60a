import { existsSync } from 'node:fs';
import { expect, it } from 'vitest';
import { composeServices } from './stack.ts';

const ALWAYS = ['init', 'n1', 'n2', 'n3'];

it.each([
  [[], []],
  [['cli'], ['cli']],
  [['brokers'], ['client-keys', 'example', 'b1', 'b2', 'b3']],
  [['monitoring'], ['client-keys', 'prometheus', 'grafana']],
])('Compose accepts the profiles %j, which add %j', (profiles, added) => {
  expect(Object.keys(composeServices(...profiles)).sort()).toEqual([...ALWAYS, ...added].sort());
});

it('one service builds the image, and none pulls it', () => {
  const own = Object.entries(composeServices('*')).filter(([, { image }]) => image === 'evenkeel');
  expect(own.filter(([, { build }]) => build !== undefined).map(([name]) => name)).toEqual(['init']);
  expect(new Set(own.map(([, { pull_policy }]) => pull_policy))).toEqual(new Set(['never']));
});

it('ports are published on loopback only', () => {
  const ports = Object.values(composeServices('*')).flatMap((service) => service.ports ?? []);
  expect(new Set(ports.map(({ host_ip }) => host_ip))).toEqual(new Set(['127.0.0.1']));
});

it('mounted files exist', () => {
  const mounts = Object.values(composeServices('*')).flatMap(({ volumes }) => volumes);
  expect(mounts.filter(({ type, source }) => type === 'bind' && !existsSync(source))).toEqual([]);
});

it('every container of the image has an init process, which passes signals on', () => {
  const own = Object.values(composeServices('*')).filter(({ image }) => image === 'evenkeel');
  expect(new Set(own.map(({ init }) => init))).toEqual(new Set([true]));
});
