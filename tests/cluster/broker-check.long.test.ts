import { execFile, spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { MAIN } from '../support/processes/cluster.ts';
import { lacksProgram } from '../support/processes/installed.ts';

const ROOT = join(import.meta.dirname, '..', '..');
const WRONG = join(ROOT, 'tests', 'support', 'processes', 'wrong-worker.mjs');
/** Debian's package is only for Debian's own Python. */
const PYTHON = ['python3', '/usr/bin/python3'].find(
  (python) => spawnSync(python, ['-c', 'import websockets']).status === 0,
);

function check(...command: string[]): Promise<{ code: unknown; out: string }> {
  const args = [MAIN, 'broker', 'check', '--step-timeout', '60s', '--', ...command];
  return new Promise((resolve) => {
    execFile(process.execPath, args, { cwd: ROOT }, (error, out, note) =>
      resolve({ code: error?.code ?? 0, out: out + note }),
    );
  });
}

const PASSED = { code: 0, out: expect.stringContaining('no rule was broken') };

describe.concurrent('broker check', { timeout: 240_000 }, () => {
  it('passes the Python worker', async (context) => {
    if (PYTHON === undefined)
      lacksProgram(context, 'python3 lacks the package websockets (Debian: python3-websockets)');
    expect(await check(PYTHON ?? '', 'examples/python/worker.py')).toEqual({
      code: 0,
      out: expect.stringMatching(/ok +keys[^]*ok +outage[^]*no rule was broken/),
    });
  });

  it('passes the replicated broker in memory', async () => {
    expect(await check(process.execPath, 'examples/memory-broker.ts')).toEqual(PASSED);
  });

  it.each([
    ['counts-ticks', 'lease|pause', 'lease'],
    ['has-no-shutdown', 'shutdown', 'shutdown'],
    ['lease-from-answer', 'lease', 'lease'],
    ['serves-drained', 'join|move', 'fence'],
    ['serves-early', 'join|move', 'active'],
    ['hashes-by-length', 'keys', 'keys'],
    ['takes-its-id-back', 'duplicate', 'replaced'],
    ['only-says-non-exclusive', 'outage', 'outage'],
    ['bad-report', 'join|move', 'messages'],
  ])('catches a worker that %s, in step %s, by the rule %s', async (mistake, step, rule) => {
    const says = new RegExp(`FAIL +(${step}) .*\n\nbroken rule "${rule}"`);
    expect(await check(process.execPath, WRONG, mistake)).toEqual({
      code: 1,
      out: expect.stringMatching(says),
    });
  });

  it('shows the output of a program that ends by itself', async () => {
    const { out } = await check(process.execPath, '-e', 'console.error("no such module"); process.exit(3)');
    expect(out).toMatch(/ended with code 3[^]*broken rule "run"[^]*no such module/);
  });
});
