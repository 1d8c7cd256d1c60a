import { execSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { createServer } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { blocksOf, isAsShown } from '../docs/blocks.ts';
import { readPage } from '../../scripts/reference/pages.ts';
import { needs } from '../support/processes/installed.ts';
import { Tmux } from '../support/processes/tmux.ts';

it('a second evenkeel dev shows its levelling in terminals of three sizes', async (context) => {
  needs(context, 'tmux');
  // If this fails, the port is taken already.
  const first = createServer()
    .on('error', () => {})
    .listen(7401, '127.0.0.1');
  const terminal = new Tmux(50, 12);
  onTestFinished(() => {
    terminal.close();
    first.close();
  });
  terminal.type('node dist/src/main.js dev --nodes 1', 'Enter');
  await terminal.shows(/^USUAL PORTS TAKEN: this is 127\.0\.0\.1:\d+\n[^]*starting n1/);
  await terminal.shows(/^UNBALANCED.*\nUSUAL[^]*LEADERS.*\nperf-quorum +1 → +1 +1 → +1 +10 → 10\n/);
  const beforeHoldMs = terminal.missedAtMs;
  await terminal.shows(/^BALANCED/);
  expect(performance.now() - beforeHoldMs).toBeGreaterThan(2_990);

  const small = await terminal.shows(/^BALANCED after 13 moves, the proven minimum\nUSUAL[^]*--shards 9$/);
  expect(small).toMatch(/LEADERS.*\nperf-quorum +1 → +4 +1 → +4 +10 → +4\n/);
  expect(small).toMatch(/^shards led, before → now; \d rows hidden$/m);
  expect(small).toMatch(/^\S+ b\d → b\d, balance: led \d+ against \d$/m);

  terminal.resize(200, 60);
  const large = await terminal.shows(/^BALANCED after[^]*LAST MOVES\n(.+ → .+\n){13}[^]*--shards 9$/);
  const [readme] = blocksOf(readPage('README.md')).filter(({ language }) => language === 'text');
  expect(isAsShown(large, readme?.text ?? ''), large).toBe(true);
  terminal.resize(80, 24);
  await terminal.shows(
    /^BALANCED after[^]*spread\n(.+ → .+\n){5}total[^]*LAST MOVES\n(.+ → .+\n){3,5}\nTRY[^]*--shards 9$/,
  );
  terminal.resize(50, 12);
  expect(await terminal.shows(/^BALANCED after[^]*rows hidden[^]*--shards 9$/)).toBe(small);

  const suggested = small.split('\n').slice(-4);
  execSync([...suggested, 'node dist/src/main.js broker drain b2'].join(' && '), { stdio: 'pipe' });
  // Its leaderships leave, but its copies have nowhere to go.
  await terminal.shows(/^WAITING.*one more broker[^]*\nb2 draining\n[^]*undrain b2$/);

  terminal.resize(200, 60);
  terminal.type('C-c');
  await terminal.shows(/\nperf-quorum.*\nads [^]*\nstopping b1, b2, b3, n1\nremoved \S+\n/);
  expect(terminal.isRestored).toBe(true);
  expect(existsSync(/logs in (.+)\/logs/.exec(large)?.[1] ?? '.')).toBe(false);
});
