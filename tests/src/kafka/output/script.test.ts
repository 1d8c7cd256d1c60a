import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { writePlan } from '../../../../src/kafka/index.ts';
import { topic } from '../support/clusters.ts';
import { on, planOf } from '../support/plans.ts';

/** Stands in for both of Kafka's tools. Like the real one, `--verify` exits with 0 while partitions still move. */
const TOOL = String.raw`#!/bin/sh
(IFS='|'; printf '%s\n' "$(basename "$0")|$*") >>"$HOME/calls"
case $* in *--verify*) ;; *) exit 0 ;; esac
if [ -n "$VERDICT" ]; then echo "$VERDICT"; exit 0; fi
if [ ! -e "$HOME/asked" ]; then : >"$HOME/asked"; echo 'Reassignment of partition t-0 is still in progress.'; exit 0; fi
grep '"topic"' "$4" | sed 's/.*/Reassignment of partition t-0 is completed./'
echo 'Clearing broker-level throttles on brokers 1,2'
`;
const PLAN = "it's a $plan";
const { files } = planOf([...topic('--help', '1,2 1,2'), ...topic('t', '3,1')], {
  ...on('---'),
  remove: [3],
});

let home = '';
beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), 'evenkeel-kafka-'));
  mkdirSync(join(home, 'kafka bin'));
  for (const name of ['kafka-reassign-partitions.sh', 'kafka-leader-election'])
    writeFileSync(join(home, 'kafka bin', name), TOOL, { mode: 0o755 });
  writeFileSync(join(home, 'calls'), '');
  writePlan(join(home, PLAN), files);
});
afterEach(() => rmSync(home, { recursive: true }));

function run(script: string, args: string[], env: Record<string, string> = {}) {
  const { status, stderr } = spawnSync('sh', [join(PLAN, script), ...args], {
    cwd: home,
    env: { PATH: process.env['PATH'], HOME: home, KAFKA_BIN: 'kafka bin', POLL_SECONDS: '0', ...env },
    encoding: 'utf8',
  });
  return { status, stderr, calls: readFileSync(join(home, 'calls'), 'utf8').split('\n').slice(0, -1) };
}

const reassign = (file: string, rest: string) =>
  `kafka-reassign-partitions.sh|--bootstrap-server|k:1|--reassignment-json-file|${PLAN}/${file}.json|${rest}`;
const elect = (file: string) =>
  `kafka-leader-election|--bootstrap-server|k:1|--election-type|preferred|--path-to-json-file|${PLAN}/${file}-elect.json`;

describe('the scripts of a plan', () => {
  it('reassign, verify until every partition has arrived, and then elect, with a throttle for copies', () => {
    expect(run('run.sh', ['k:1'])).toEqual({
      status: 0,
      stderr: '',
      calls: [
        reassign('batch-001', '--execute'),
        reassign('batch-001', '--verify'),
        reassign('batch-001', '--verify'),
        elect('batch-001'),
        reassign('batch-002', '--execute|--throttle|50000000'),
        reassign('batch-002', '--verify'),
        elect('batch-002'),
      ],
    });
  });

  it.each(['kafka-reassign-partitions.sh', 'kafka-leader-election'])('change nothing without %s', (name) => {
    rmSync(join(home, 'kafka bin', name));
    expect(run('run.sh', ['k:1'])).toEqual({
      status: 127,
      stderr: `cannot find kafka bin/${name.replace('.sh', '')}: set KAFKA_BIN to the directory of Kafka's tools. Nothing was changed.\n`,
      calls: [],
    });
  });

  it('roll one batch back, with a config file and another throttle', () => {
    const { status, calls } = run('rollback.sh', ['k:1', '2'], {
      COMMAND_CONFIG: 'my *.conf',
      THROTTLE: '9000',
    });
    expect([status, calls[0], calls.at(-1)]).toEqual([
      0,
      reassign('batch-002-rollback', '--execute|--throttle|9000|--command-config|my *.conf'),
      `${elect('batch-002-rollback')}|--admin.config|my *.conf`,
    ]);
  });

  it('stop before the election if a partition ends elsewhere', () => {
    const VERDICT = 'There is no active reassignment of partition t-0, but replica set is 1 rather than 2.';
    const { status, stderr, calls } = run('run.sh', ['k:1'], { VERDICT });
    expect(status).toBe(1);
    expect(stderr).toContain(`${VERDICT}\nstopped in step 1.`);
    expect(calls.filter((call) => !call.includes('batch-001.json'))).toEqual([]);
  });

  it.each([[[]], [['k:1', '7']]])('call nothing with the arguments %j', (args) => {
    const { status, calls } = run('run.sh', args);
    expect([status === 0, calls]).toEqual([false, []]);
  });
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
