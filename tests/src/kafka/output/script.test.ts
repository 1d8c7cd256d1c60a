import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { writePlan } from '../../../../src/kafka/index.ts';
import { renderScript } from '../../../../src/kafka/output/script.ts';
import { topic } from '../support/clusters.ts';
import { on, planOf, times } from '../support/plans.ts';

const ECHO = '#!/bin/sh\nIFS="|"; echo "${0##*/}|$*"\n';
const PLAN = "it's a $plan";
const { files } = planOf([...topic('--help', '1,2 1,2'), ...topic('t', '3,1')], {
  ...on('---'),
  remove: [3],
});

let home = '';
beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), 'evenkeel-kafka-'));
  writeFileSync(join(home, 'calls'), '');
  writePlan(join(home, PLAN), files);
});
afterEach(() => rmSync(home, { recursive: true }));

describe('the scripts of a plan', () => {
  const MAIN = "main's $file";

  beforeEach(() => {
    mkdirSync(join(home, 'bin'));
    symlinkSync('/usr/bin/dirname', join(home, 'bin', 'dirname'));
    for (const file of [MAIN, 'bin/evenkeel']) writeFileSync(join(home, file), ECHO, { mode: 0o755 });
    for (const file of ['run.sh', 'rollback.sh'] as const)
      writeFileSync(join(home, PLAN, file), renderScript(file, ['/bin/sh', join(home, MAIN)]));
  });

  const run = (script: string, ...args: string[]) =>
    spawnSync('/bin/sh', [join(PLAN, script), ...args], {
      cwd: home,
      env: { PATH: 'bin' },
      encoding: 'utf8',
    });

  it.each([
    ['run.sh', [], ''],
    ['run.sh', [''], ''],
    ['run.sh', ['2'], '--step|2|'],
    ['run.sh', ['--cancel'], '--cancel|'],
    ['rollback.sh', ['2', '--keep-going'], '--rollback|--step|2|--keep-going|'],
  ])('call the evenkeel that made the plan: %s %j', (script, args, options) => {
    expect(run(script, 'k:1', ...args).stdout).toBe(
      `${MAIN}|kafka|run|--bootstrap-server|k:1|${options}--|${PLAN}\n`,
    );
  });

  it('call the evenkeel on the PATH of another machine, or say that there is none', () => {
    rmSync(join(home, MAIN));
    expect(run('run.sh', 'k:1').stdout).toMatch(/^evenkeel\|kafka\|run\|/);
    rmSync(join(home, 'bin', 'evenkeel'));
    expect(run('run.sh', 'k:1')).toMatchObject({
      status: 127,
      stderr: expect.stringContaining('cannot find evenkeel'),
    });
  });

  it('call nothing without a server', () => {
    expect(run('run.sh')).toMatchObject({ stdout: '', stderr: expect.stringContaining('HOST:PORT') });
  });
});

it('a plan of many batches has five files', () => {
  const long = planOf(topic('t', times(26, '1')), { ...on('--'), remove: [1], maxMovesPerBroker: 1 });
  expect([...long.files.keys()]).toEqual([
    'cluster.json',
    'plan.json',
    'final.json',
    'rollback.sh',
    'run.sh',
  ]);
});

describe('writePlan', () => {
  it('accepts the same plan again, and never replaces another', () => {
    const directory = join(home, PLAN);
    writeFileSync(join(directory, 'topics.txt'), '');
    writePlan(directory, files);
    expect(() => writePlan(directory, planOf(topic('t', '1'), on('-')).files)).toThrow('of another plan');
    for (const [name, text] of files) expect(readFileSync(join(directory, name), 'utf8')).toBe(text);
  });

  it('names a directory that it cannot write to', () => {
    expect(() => writePlan(join(home, 'calls'), files)).toThrow('it is not a directory');
  });
});
