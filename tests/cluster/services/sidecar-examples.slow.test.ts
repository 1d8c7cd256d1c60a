import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { blocksOf } from '../../docs/blocks.ts';
import { until } from '../../support/processes/cluster.ts';
import { needs } from '../../support/processes/installed.ts';
import { Sidecars } from '../../support/processes/sidecars.ts';

const ROOT = join(import.meta.dirname, '../../..');
const PROGRAM = join(ROOT, 'examples/python/reminders.py');
const shownIn = (wanted: string) =>
  blocksOf(readFileSync(join(ROOT, 'docs/guides/sidecar.md'), 'utf8')).flatMap(({ language, text }) =>
    language === wanted ? [text] : [],
  );

it("the guide's call and timer are those of the example", () => {
  expect(shownIn('python')).toHaveLength(2);
  for (const text of shownIn('python')) expect(readFileSync(PROGRAM, 'utf8')).toContain(text);
});

it('timers move with their shards and call another key, which Node.js reads as the guide shows', async (context) => {
  needs(context, 'python3');
  const sidecars = await Sidecars.start();
  const words = [
    '--key-pattern=^/users/([^/?]+)',
    '--',
    'env',
    '-C',
    sidecars.cluster.directory,
    'python3',
    PROGRAM,
  ];
  const [w1, w2] = await Promise.all([sidecars.join('w1', words), sidecars.join('w2', words)]);
  await sidecars.balancedOver('w1', 'w2');
  const USERS_URL = `http://127.0.0.1:${w2.port}`;
  const remind = (user: string, seconds: number) =>
    fetch(`${USERS_URL}/users/${user}/remind/Zo%C3%AB%20Lee/${seconds}`, { method: 'POST' });
  await remind('ann', 3_600);
  for (let n = 0; n < 16; n++) expect((await remind(`user-${n}`, 2)).status).toBe(200);
  expect((await w1.process.kill('SIGTERM')).code).toBe(0);

  const read = async () => {
    const words = ['--input-type=module', '--eval', shownIn('js')[0]!];
    return Number((await promisify(execFile)(process.execPath, words, { env: { USERS_URL } })).stdout);
  };
  await until('the reminders', async () => (await read()) >= 16);
  expect(await read()).toBe(16);
});
