import { expect, it } from 'vitest';
import type { Simulation } from '../../../../../placement/index.ts';
import { runCli } from '../../../../support/worlds/cli.ts';

/** A paused cluster with 60 streams of two shards. Only `s59` is unbalanced: both its shards are on `b7`. */
function cluster(brokers: number, paused = true): object {
  const names = Array.from({ length: 60 }, (_, s) => `s${s}`);
  return {
    version: 1,
    brokers: Array.from({ length: brokers }, (_, b) => ({ id: `b${b}` })),
    resources: names.map((name) => ({ name, shards: 2, replicationFactor: 1 })),
    assignments: names.flatMap((name, s) =>
      [0, 1].map((n) => {
        const leader = `b${s === 59 ? 7 : (2 * s + n) % brokers}`;
        return { shard: `stream:${name}/${n}`, leader, replicas: [leader] };
      }),
    ),
    policy: { paused },
  };
}

async function run(line: string, file: object): Promise<string> {
  const { code, out } = await runCli([...line.split(' '), '-f', 'c.json'], {
    files: { 'c.json': JSON.stringify(file) },
  });
  expect(code).toBe(0);
  return out;
}

it('with many brokers, the unbalanced resources and brokers come first, and the rest is counted', async () => {
  const out = await run('simulate', cluster(60));
  expect(out).toContain('resources with unbalanced leaders: 1 of 60');
  expect(out).toMatch(/^RESOURCE +TO MOVE +LEADERS\ns59 +1 +b7=2\ns0 +0 +b0=1,b1=1$/m);
  expect(out).toMatch(/^BROKER +LEADERS +SHARE +COPIES\nb7 +4 +2 +4\nb58 +1 +2 +1$/m);
  for (const noun of ['resources', 'brokers'])
    expect(out).toContain(`40 more ${noun} are left out; -o wide shows all`);
});

it('with few brokers, each keeps its column', async () => {
  const out = await run('simulate', cluster(8));
  expect(out).toMatch(/^LEADERS +b0 .* b7\ns59( +0){7} +2$/m);
  expect(out).toContain('40 more resources are left out');
});

it('-o wide has every row', async () => {
  const out = await run('simulate -o wide', cluster(60));
  expect([out.match(/^s\d+ /gm)?.length, out.match(/^b\d+ /gm)?.length]).toEqual([60, 60]);
  expect(out).not.toContain('are left out');
});

it('JSON has every count, unless --omit-zeros is given', async () => {
  const row = async (line: string) =>
    (JSON.parse(await run(line, cluster(60))) as Simulation).phases[0]!.levels.leaders['stream:s59']!;
  expect(Object.keys(await row('simulate -o json'))).toHaveLength(60);
  expect(await row('simulate -o json --omit-zeros')).toEqual({ b7: 2 });
  const plan: unknown = JSON.parse(await run('plan -o json --omit-zeros', cluster(60)));
  expect(plan).toHaveProperty(['levels', 'leaders', 'stream:s59'], { b7: 2 });
});

it('the totals of a plan begin with the broker that moves most', async () => {
  const brokers = Array.from({ length: 60 }, (_, b) => ({ id: `b${b}` }));
  const file = { ...cluster(1, false), brokers };
  expect(await run('plan', file)).toMatch(
    /^BROKER +LEADERS IN.*\nb0 (.*\n){20}\d+ more brokers are left out/m,
  );
  expect(await run('plan -o wide', file)).not.toContain('are left out');
});

it('a plan names ten conflicts, and counts the others', async () => {
  const file = cluster(8, false);
  const resources = file.resources.map((row) => ({ ...row, leaderZones: ['nowhere'] }));
  const conflicts = (await run('plan', { ...file, resources })).match(/^conflict: .*/gm);
  expect(conflicts).toHaveLength(11);
  expect(conflicts.at(-1)).toBe('conflict: 50 more are left out; -o json shows all');
});
