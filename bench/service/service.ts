/**
 * What the callers of a sharded service see when workers or nodes start, stop and fail, beside Effect cluster.
 *   npm run bench -- service [--effect DIR] [--release DIR]... [--jobs 1] [--away-s 60] [--limit-s 45]
 *     [--systems evenkeel,non-exclusive,effect,effect-tuned,brokers]
 *     [--scenes start,join,sigterm,crash,restart,kill,sigstop,deploy,away,database,throws,hangs,poison,node,pauses,loads-hang,backlog,forward,documents]
 *     [--workers 4] [--shards 24] [--crowd 200]
 * `--effect` names the folder in which Effect is installed, and `--jobs` says how many systems run side by side.
 * Each `--release` names another built checkout, which plays the scenes of evenkeel too.
 * bench/README.md explains the scenes and the columns.
 */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, chmodSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { measureCalls } from '../support/service/calls.ts';
import { measureDocuments } from '../support/service/documents.ts';
import { missingForEffect, TUNED } from '../support/service/effect.ts';
import { measureForwarding } from '../support/service/forwarding.ts';
import { DEPLOY } from '../support/service/scenes.ts';
import { JOIN_MS, REQUEST_MS, type Options, type Result } from '../support/service/system.ts';

const { values } = parseArgs({
  options: {
    systems: { type: 'string' },
    scenes: { type: 'string' },
    effect: { type: 'string' },
    release: { type: 'string', multiple: true, default: [] },
    jobs: { type: 'string', default: '1' },
    workers: { type: 'string', default: '4' },
    shards: { type: 'string', default: '24' },
    crowd: { type: 'string', default: '200' },
    'away-s': { type: 'string', default: '60' },
    'limit-s': { type: 'string', default: '45' },
  },
});

const LISTED_ERRORS = 5;
const RELEASES = values.release.map((folder) => resolve(folder));
const SYSTEMS: Readonly<Record<string, string>> = {
  evenkeel: 'evenkeel',
  ...Object.fromEntries(RELEASES.map((folder) => [folder, `evenkeel in ${basename(folder)}`])),
  'non-exclusive': 'evenkeel, `exclusive: false`',
  effect: 'Effect cluster',
  'effect-tuned': 'Effect cluster, tuned',
  brokers: 'evenkeel brokers, `exclusive: false`',
};
const SCENES: Readonly<Record<string, string>> = {
  start: `${values.workers} workers start`,
  join: 'a worker joins',
  sigterm: 'SIGTERM of an owner',
  crash: 'an owner throws',
  restart: 'an owner is killed and restarted',
  kill: 'kill -9 of an owner',
  sigstop: 'SIGSTOP of an owner',
  deploy: `deploy, ${DEPLOY.loadMs / 1_000} s to load a shard`,
  away: `control plane down for ${values['away-s']} s`,
  database: 'the database is down for 5 s',
  throws: 'a release that throws',
  hangs: 'a release that hangs',
  poison: 'a shard crashes its workers',
  node: `kill -9 of a node, ${values.crowd} workers`,
  pauses: 'deploy with 5,000 loaded keys, while Postgres pauses for 3 s',
  'loads-hang': 'a release whose loads hang',
  backlog: 'after kill -9, 2,500 keys load through one pool',
};

function refuse(problem: string): never {
  console.error(problem);
  process.exit(2);
}

function chosen(flag: 'systems' | 'scenes', titles: object): string[] {
  const all = Object.keys(titles);
  const names = values[flag]?.split(',') ?? all;
  const unknown = names.find((name) => !all.includes(name));
  return unknown === undefined
    ? names
    : refuse(`--${flag} has no "${unknown}": choose from ${all.join(', ')}`);
}

function count(flag: Exclude<keyof typeof values, 'release'>, min = 1): number {
  const number = Number(values[flag]);
  return Number.isInteger(number) && number >= min
    ? number
    : refuse(`--${flag} must be a whole number from ${min}`);
}

const scenes = chosen('scenes', {
  ...SCENES,
  forward: 'a table of its own',
  documents: 'a table of its own',
});
const options: Options = {
  scenes: scenes.filter((scene) => scene in SCENES),
  workers: count('workers', 2),
  shards: count('shards'),
  crowd: count('crowd'),
  awayMs: 1_000 * count('away-s'),
  limitMs: 1_000 * count('limit-s'),
  effect: values.effect === undefined ? '' : resolve(values.effect),
};

function canRun(system: string): boolean {
  const missing = system.startsWith('effect') ? missingForEffect(options.effect) : null;
  if (missing !== null) console.error(`${SYSTEMS[system]} is not measured: ${missing}`);
  return missing === null;
}

function cellsOf({ levelMs, gapMs, requests, failed, moves, fewestMoves, note }: Result): string[] {
  const time = (ms: number): string => (ms < 999.5 ? `${ms.toFixed(0)} ms` : `${(ms / 1_000).toFixed(1)} s`);
  const level = levelMs === null ? `over ${values['limit-s']} s` : levelMs ? time(levelMs) : '–';
  return [
    level,
    time(gapMs),
    `${failed} of ${requests.toLocaleString('en-US')}${note === undefined ? '' : ` (${note})`}`,
    `${moves} (${fewestMoves})`,
  ];
}

/** Lists the most frequent errors of a scene, so that a rare failure can be traced without playing it again. */
function describeErrors({ errors = {} }: Result): string[] {
  return Object.entries(errors)
    .sort(([, a], [, b]) => b - a)
    .slice(0, LISTED_ERRORS)
    .map(([error, requests]) => `${requests} failed: ${error}`);
}

const row = (...cells: string[]): string => `| ${cells.join(' | ')} |`;
const results: { system: string; scene: string; result: Result }[] = [];

/** Plays one system in a process group and a temporary directory of its own, so that nothing outlives a failure or Ctrl-C. */
async function play(system: string): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), 'evenkeel-bench-'));
  // Postgres may run as another user.
  chmodSync(directory, 0o711);
  const isRelease = RELEASES.includes(system);
  const build = isRelease && { BENCH_BUILD: system, TEST_MAIN: join(system, 'dist/src/main.js') };
  const child = fork(
    join(import.meta.dirname, '../support/service/play.ts'),
    [JSON.stringify({ ...options, system: isRelease ? 'evenkeel' : system })],
    {
      detached: true,
      env: { ...process.env, TMPDIR: directory, ...build },
    },
  );
  const cleanUp = (): void => {
    try {
      process.kill(-child.pid!, 'SIGKILL');
    } catch {
      // Every process of the group has ended.
    }
    rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
  };
  process.once('exit', cleanUp);
  child.on('message', ({ scene, result }: { scene: string; result: Result }) => {
    results.push({ system, scene, result });
    console.error(`${system}, ${scene}: ${cellsOf(result).join('; ')}`);
    for (const line of describeErrors(result)) console.error(`  ${line}`);
  });
  const [status] = (await once(child, 'close')) as [number | null];
  process.off('exit', cleanUp);
  cleanUp();
  if (status !== 0) process.exitCode = 1;
}

function printTable(): void {
  console.log(
    row('scene', 'system', 'until balanced', 'longest gap of a key', 'failed requests', 'moves (fewest)'),
  );
  console.log(row('---', '---', '---:', '---:', '---:', '---:'));
  for (const [scene, title] of Object.entries(SCENES)) {
    const rows = Object.entries(SYSTEMS).flatMap(([system, name]) =>
      results
        .filter((each) => each.scene === scene && each.system === system)
        .map(({ result }) => [name, ...cellsOf(result)]),
    );
    for (const [n, cells] of rows.entries()) console.log(row(n === 0 ? title : '', ...cells));
  }
  const tuned = Object.entries(TUNED).map(([name, value]) => `\`${name}: ${value}\``);
  console.log(`
Settings that are not the default:

- evenkeel: \`send\` has \`idempotent: true\` and \`timeoutMs: ${REQUEST_MS}\`. Workers have \`timeoutMs: ${JOIN_MS}\` and a \`release\`, and those of the deploy have \`onPrepare\`.
- evenkeel on Postgres: \`send\` is not idempotent, and \`stateByKey\` has \`idleMs: 600000\`. In a rollout, the callers have at most 64 connections to a worker. In the backlog, each load also sleeps in Postgres for 120 ms.
- Effect cluster: \`shardsPerGroup: ${options.shards}\`.
- Effect cluster, tuned: also ${tuned.join(', ')}.`);
}

for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.once(signal, () => process.exit(1));
if (options.scenes.length > 0) {
  const waiting = new Set([...chosen('systems', SYSTEMS).filter(canRun), ...RELEASES]).values();
  await Promise.all(
    Array.from({ length: count('jobs') }, async () => {
      for (const system of waiting) await play(system);
    }),
  );
  printTable();
}
if (scenes.includes('forward')) console.log(['', ...(await measureForwarding())].join('\n'));
if (scenes.includes('documents'))
  console.log(['', ...(await measureDocuments()), '', ...(await measureCalls())].join('\n'));
