import { execFile } from 'node:child_process';
import { cpSync, mkdtempDisposableSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs, promisify } from 'node:util';
import { PLANTED_FAULTS, type Edit, type PlantedFault } from './faults.ts';

const run = promisify(execFile);
const ROOT = join(import.meta.dirname, '../..');
const SETTINGS = ['package.json', 'tsconfig.json', 'scripts/bundle-sim.mjs'];
const PARTS = ['raft', 'placement', 'src', 'sim', ...SETTINGS];
const MAX_OUTPUT_BYTES = 64 * 1024 * 1024;

const USAGE = `npm run sim:planted -- [--only PATTERN] [--jobs N]

Plants each fault in a copy of the sources and runs seeds until the simulator finds it.
Fails if a fault does not fit the sources, or is not found within its number of seeds.
A seed counts only if it passes without the fault.
`;

interface Outcome {
  readonly foundAt: number | null;
  readonly detail: string;
}

/** Makes an edit in the copy of the sources. Returns whether it fits. */
function edit(tree: string, { file, find, replace }: Edit): boolean {
  const parts = readFileSync(join(tree, file), 'utf8').split(find);
  writeFileSync(join(tree, file), parts.join(replace));
  return parts.length === 2;
}

async function plant(planted: PlantedFault): Promise<Outcome> {
  using tree = mkdtempDisposableSync(join(tmpdir(), 'evenkeel-planted-'));
  for (const part of PARTS) cpSync(join(ROOT, part), join(tree.path, part), { recursive: true });
  symlinkSync(join(ROOT, 'node_modules'), join(tree.path, 'node_modules'));
  const stale = planted.edits.find((each) => !edit(tree.path, each));
  if (stale !== undefined) return { foundAt: null, detail: `does not fit ${stale.file}` };
  const built = await attempt('npm', ['run', '--silent', 'build:sim'], tree.path);
  if (built.code !== 0) return { foundAt: null, detail: `no build: ${built.output}` };
  const args = ['dist-sim/main.js', '--stop', '--jobs', '1'];
  if (planted.target === 'raft') args.push('--raft');
  if (planted.only !== undefined) args.push('--only', planted.only);
  const played = await attempt(process.execPath, [...args, '--seeds', String(planted.seeds)], tree.path);
  const found = /FAILED seed (\d+)/.exec(played.output)?.[1];
  if (found !== undefined) {
    const control = await attempt(process.execPath, [...args, '--seed', found], ROOT);
    if (control.code !== 0) {
      const detail = `seed ${found} fails without the fault too: ${firstReason(control.output)}`;
      return { foundAt: null, detail };
    }
    return { foundAt: Number(found), detail: firstReason(played.output) };
  }
  const detail =
    played.code === 0 ? `not found in ${planted.seeds} seeds` : `no run: ${played.output.slice(-2_000)}`;
  return { foundAt: null, detail };
}

function firstReason(output: string): string {
  const lines = output.split('\n').map((line) => line.trim());
  return (
    lines.find((line) =>
      /^(unsafe|unserved|untrue|no progress|no leader|bound|Error|\w*Error)\b/.test(line),
    ) ?? 'failed'
  );
}

async function attempt(file: string, args: string[], cwd: string): Promise<{ code: number; output: string }> {
  try {
    const { stdout, stderr } = await run(file, args, { cwd, maxBuffer: MAX_OUTPUT_BYTES });
    return { code: 0, output: stdout + stderr };
  } catch (error) {
    const { code, stdout, stderr } = error as { code?: number; stdout?: string; stderr?: string };
    return { code: code ?? 1, output: `${stdout ?? ''}${stderr ?? String(error)}` };
  }
}

async function main(): Promise<number> {
  const { values } = parseArgs({
    options: {
      only: { type: 'string', default: '' },
      jobs: { type: 'string', default: '2' },
      help: { type: 'boolean', default: false },
    },
  });
  if (values.help) {
    console.log(USAGE);
    return 0;
  }
  await run('npm', ['run', '--silent', 'build:sim'], { cwd: ROOT });
  const queue = PLANTED_FAULTS.filter(({ name }) => new RegExp(values.only).test(name));
  const total = queue.length;
  let missed = 0;
  const work = async (): Promise<void> => {
    for (let planted = queue.shift(); planted !== undefined; planted = queue.shift()) {
      const { foundAt, detail } = await plant(planted);
      if (foundAt === null) missed++;
      const verdict = foundAt === null ? 'MISSED' : `found at seed ${foundAt} of ${planted.seeds}`;
      console.log(`${planted.name}: ${verdict}\n  ${planted.fault}\n  ${detail}`);
    }
  };
  await Promise.all(Array.from({ length: Number(values.jobs) }, work));
  console.log(`\n${total} planted faults, ${total - missed} found, ${missed} missed`);
  return missed === 0 && total > 0 ? 0 : 1;
}

process.exitCode = await main();
