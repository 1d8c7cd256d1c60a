import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

const SCRIPT = join(import.meta.dirname, '../../scripts/run-all.sh');

it.each([
  { parts: ['good'], status: 0, report: /\d+ {2}passed {2}good\n$/ },
  { parts: ['bad', 'good'], status: 1, report: /\d+ {2}FAILED {2}bad\n +\d+ {2}passed {2}good\n$/ },
])('runs and reports all of $parts, and exits with $status', ({ parts, status, report }) => {
  const cwd = mkdtempSync(join(tmpdir(), 'evenkeel-run-all-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  writeFileSync(join(cwd, 'package.json'), JSON.stringify({ scripts: { good: 'exit 0', bad: 'exit 3' } }));
  const result = spawnSync('bash', [SCRIPT, ...parts], { cwd, encoding: 'utf8' });
  expect(result).toMatchObject({ status, stdout: expect.stringMatching(report) });
});
