/**
 * The working tree beside an earlier commit and etcd.
 *
 * Each runs as three processes, and they take turns under the same loads. Every figure is the median of the rounds. Ends with
 * status 1 if the working tree is slower than the commit, or needs more CPU, by more than the noise.
 *   npm run bench -- compare [COMMIT | FOLDER OF A BUILD] [--rounds 5] [--seconds 0.7] [--only reads]
 * The default commit is the last release. `--only` selects loads by a regular expression.
 */
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { startEtcd, startEvenkeel, type Contender, type Line } from '../support/contenders.ts';
import { etcdIsInstalled } from '../support/etcd-group.ts';
import { figuresOf, median, warmUp, type Figures } from '../support/load.ts';

/** Release 0.12.0. */
const LAST_RELEASE = '1dbd5105';
const WATCHERS = 500;
/** A loss counts if the medians differ by more than this factor, and every round is worse than every round of the commit. */
const NOISE = 1.1;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    rounds: { type: 'string', default: '5' },
    seconds: { type: 'string', default: '0.7' },
    only: { type: 'string', default: '' },
  },
});
const [commit = LAST_RELEASE] = positionals;

interface Scene {
  readonly name: string;
  readonly inFlight: number;
  readonly open: (contender: Contender) => Promise<Line>;
  /** Whether a secured cluster and a follower of the working tree take turns too. */
  readonly hasVariants?: boolean;
}

const writer = async (contender: Contender): Promise<Line> => contender.writer(await contender.leader());
const reader = async (contender: Contender): Promise<Line> => contender.reader(await contender.leader());
const followerWriter = async (contender: Contender): Promise<Line> =>
  contender.writer(((await contender.leader()) + 1) % 3);

/** A write counts once every watcher has it. The watchers are spread over the nodes. */
async function watchedWriter(contender: Contender): Promise<Line> {
  let missing = 0;
  let arrived = (): void => undefined;
  const line = await writer(contender);
  const watchers: Pick<Line, 'close'>[] = [];
  const onChange = (): void => {
    if ((missing -= 1) === 0) arrived();
  };
  while (watchers.length < WATCHERS) watchers.push(await contender.watcher(watchers.length % 3, onChange));
  return {
    call(n) {
      missing = WATCHERS;
      return Promise.all([line.call(n), new Promise<void>((resolve) => (arrived = resolve))]);
    },
    close: () => [line, ...watchers].forEach((each) => each.close()),
  };
}

const SCENES: readonly Scene[] = [
  ...[1, 16, 64, 256, 1_000].map((inFlight) => ({
    name: `writes, ${inFlight} in flight`,
    inFlight,
    open: writer,
    hasVariants: inFlight === 64,
  })),
  ...[1, 16, 64, 256].map((inFlight) => ({ name: `reads, ${inFlight} in flight`, inFlight, open: reader })),
  { name: `a write to ${WATCHERS} watchers`, inFlight: 1, open: watchedWriter },
];

function binaryOf(commitOrFolder: string): string {
  const binaryIn = (folder: string): string => resolve(folder, 'dist', 'src', 'main.js');
  if (existsSync(binaryIn(commitOrFolder))) return binaryIn(commitOrFolder);
  const output = (program: string, ...args: string[]): string =>
    execFileSync(program, args, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'inherit'] }).trim();
  // Builds are kept by name, and a name such as HEAD moves.
  const hash = output('git', 'rev-parse', '--verify', '--short=8', `${commitOrFolder}^{commit}`);
  return binaryIn(
    output(process.execPath, join(import.meta.dirname, '../../scripts/build-release.mjs'), hash),
  );
}

interface Side {
  readonly name: string;
  readonly contender: Contender;
  readonly open?: Scene['open'];
}

/** Returns the rounds of each side, without a first one in which the code for this load is compiled. */
async function takeTurns(scene: Scene, sides: readonly Side[]): Promise<Figures[][]> {
  const runs: { line: Line; pids: readonly number[]; rounds: Figures[] }[] = [];
  for (const { contender, open = scene.open } of sides)
    runs.push({ line: await open(contender), pids: contender.pids, rounds: [] });
  for (let round = 0; round <= Number(values.rounds); round++) {
    for (const { line, pids, rounds } of runs)
      rounds.push(await figuresOf(line.call, pids, scene.inFlight, Number(values.seconds)));
  }
  for (const { line } of runs) line.close();
  return runs.map(({ rounds }) => rounds.slice(1));
}

const row = (...cells: string[]): void => console.log(`| ${cells.join(' | ')} |`);
const medianOf = (rounds: readonly Figures[], key: keyof Figures): number =>
  median(rounds.map((round) => round[key]));

/** The first side is the working tree. The ratios are its figures over those of another side. */
function print(scene: Scene, sides: readonly Side[], rounds: readonly Figures[][]): void {
  const [ours = []] = rounds;
  for (const [i, theirs] of rounds.entries()) {
    const cell = (key: keyof Figures, digits: number): string => {
      const figure = medianOf(theirs, key);
      const text = figure.toLocaleString('en-US', { maximumFractionDigits: digits });
      return i === 0 ? text : `${text} (${(medianOf(ours, key) / figure).toFixed(2)}×)`;
    };
    const generator = `${(100 * medianOf(theirs, 'generatorCores')).toFixed(0)} %`;
    row(
      i === 0 ? scene.name : '',
      sides[i]?.name ?? '',
      cell('perSecond', 0),
      cell('p99Ms', 1),
      cell('cpuUs', 0),
      generator,
    );
  }
}

function isBeyondNoise(higher: readonly number[], lower: readonly number[]): boolean {
  return median(higher) > NOISE * median(lower) && Math.min(...higher) > Math.max(...lower);
}

function lossesOf(scene: Scene, [ours = [], theirs = []]: readonly Figures[][]): string[] {
  const all = (rounds: readonly Figures[], key: keyof Figures): number[] => rounds.map((round) => round[key]);
  return [
    ...(isBeyondNoise(all(theirs, 'perSecond'), all(ours, 'perSecond')) ? [`${scene.name}: slower`] : []),
    ...(isBeyondNoise(all(ours, 'cpuUs'), all(theirs, 'cpuUs')) ? [`${scene.name}: more CPU`] : []),
  ];
}

const started: Contender[] = [];
const termsAfterWarmUp = new Map<Contender, number>();

async function warmedUp(starting: Promise<Contender>, loads: readonly Scene['open'][]): Promise<Contender> {
  const contender = await starting;
  started.push(contender);
  for (const open of loads) {
    const line = await open(contender);
    await warmUp(line.call);
    line.close();
  }
  if (contender.term) termsAfterWarmUp.set(contender, await contender.term());
  return contender;
}

/** Every election raises the term by one, also an election that fails. */
async function printElections(sides: readonly Side[]): Promise<void> {
  console.log('\nRaft elections since the warm-up:');
  for (const [contender, before] of termsAfterWarmUp) {
    const name = sides.find((side) => side.contender === contender)?.name;
    if (contender.term) console.log(`${name}: ${(await contender.term()) - before}`);
  }
}

try {
  const main = binaryOf(commit);
  const scenes = SCENES.filter(({ name }) => new RegExp(values.only).test(name));
  const tree = await warmedUp(startEvenkeel(), [writer, followerWriter, reader]);
  const sides: Side[] = [
    { name: 'working tree', contender: tree },
    { name: commit, contender: await warmedUp(startEvenkeel({ main }), [writer, reader]) },
  ];
  if (etcdIsInstalled()) sides.push({ name: 'etcd', contender: await warmedUp(startEtcd(), [writer]) });
  const variants: Side[] = [
    { name: 'working tree, through a follower', contender: tree, open: followerWriter },
  ];
  if (scenes.some(({ hasVariants }) => hasVariants)) {
    const contender = await warmedUp(startEvenkeel({ isSecured: true }), [writer]);
    variants.push({ name: 'working tree, with TLS, a token and an audit file', contender });
  }
  console.log(
    'In brackets: the working tree divided by this figure. A generator near 100 % of a core bounds the rate.\n',
  );
  row('load', 'system', 'a second', 'p99, ms', 'server CPU each, µs', "generator's CPU");
  row('---', '---', '---:', '---:', '---:', '---:');
  const losses: string[] = [];
  for (const scene of scenes) {
    const taking = scene.hasVariants === true ? [...sides, ...variants] : sides;
    const rounds = await takeTurns(scene, taking);
    print(scene, taking, rounds);
    losses.push(...lossesOf(scene, rounds));
  }
  await printElections([...sides, ...variants]);
  console.log(
    losses.length === 0
      ? `\nNo loss against ${commit}.`
      : `\nLosses against ${commit}:\n${losses.join('\n')}`,
  );
  process.exitCode = losses.length === 0 ? 0 : 1;
} finally {
  for (const contender of started) await contender.stop();
}
