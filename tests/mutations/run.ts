import { spawn } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { FAULTS } from './faults/index.ts';
import type { Fault } from './fault.ts';

const ROOT = join(import.meta.dirname, '../..');
const PARTS = [
  'raft',
  'placement',
  'src',
  'tests',
  'docs',
  'examples',
  'package.json',
  'tsconfig.json',
  'vitest.config.ts',
];
/** The fault counts as found if its test files run longer than this, ms. */
const TIMEOUT_MS = 900_000;

/** Keeps compiled modules that the fault does not change. */
const CACHED = '--experimental.fsModuleCache';

const USAGE = `npm run mutations -- [--list NAME] [--only TEXT] [--tests-only]

Puts each small fault of tests/mutations/faults/ into a copy of the sources, one at a time, and runs its tests until one
fails. Fails if no test finds a fault, or if a fault no longer fits its file.

  --list NAME  only one file of that folder
  --only TEXT  only faults whose file or description contains TEXT
  --tests-only do not run the simulator, which takes minutes for each fault that no test finds
`;

type Verdict = 'found' | 'NOT FOUND' | 'DOES NOT APPLY';

interface Outcome {
  readonly verdict: Verdict;
  /** The test that failed. */
  readonly by: string;
}

/** A copy of the sources. It has one fault at a time. */
class Tree {
  readonly path = mkdtempSync(join(tmpdir(), 'evenkeel-mutations-'));

  constructor() {
    for (const part of PARTS) cpSync(join(ROOT, part), join(this.path, part), { recursive: true });
    symlinkSync(join(ROOT, 'node_modules'), join(this.path, 'node_modules'));
  }

  async try(fault: Fault, testsOnly: boolean): Promise<Outcome> {
    const path = join(this.path, fault.file);
    const sound = readFileSync(path, 'utf8');
    const parts = sound.split(fault.find);
    if (parts.length !== 2) {
      return { verdict: 'DOES NOT APPLY', by: `its text occurs ${parts.length - 1} times in ${fault.file}` };
    }
    writeFileSync(path, parts.join(fault.replace));
    try {
      const by = (await this.#failingTest(fault)) ?? (testsOnly ? null : await this.#failingSeed(fault));
      return by === null ? { verdict: 'NOT FOUND', by: fault.tests.join(', ') } : { verdict: 'found', by };
    } finally {
      writeFileSync(path, sound);
    }
  }

  /** Runs the fastest file alone, because it finds most faults. The others share one start of vitest. */
  async #failingTest({ tests: [cheapest = '', ...others] }: Fault): Promise<string | null> {
    for (const files of [[cheapest], others]) {
      if (files.length === 0) continue;
      const vitest = [
        'node_modules/vitest/vitest.mjs',
        'run',
        '--project',
        'unit',
        '--project',
        'isolated',
        '--bail',
        '1',
        CACHED,
        ...files,
      ];
      const { code, output } = await this.#node(vitest);
      if (code !== 0) return /FAIL\s+(?:unit\s+)?(.+)/.exec(output)?.[1] ?? output.slice(-500);
    }
    return null;
  }

  async #failingSeed({ seeds }: Fault): Promise<string | null> {
    if (seeds === undefined) return null;
    const sim = ['--import', 'tsx', 'tests/sim/main.ts', '--seeds', String(seeds), '--stop'];
    const { code, output } = await this.#node(sim);
    return code === 0 ? null : (/FAILED seed \d+/.exec(output)?.[0] ?? output.slice(-500));
  }

  #node(args: readonly string[]): Promise<{ code: number | null; output: string }> {
    return new Promise((resolve) => {
      const env = { ...process.env, NO_COLOR: '1' };
      // Its own process group, so that an endless loop in a test worker is killed too.
      const child = spawn(process.execPath, args, { cwd: this.path, env, detached: true });
      let output = '';
      const note = (data: Buffer): void => void (output += data.toString());
      child.stdout.on('data', note);
      child.stderr.on('data', note);
      const timer = setTimeout(() => {
        output += `\nstill running after ${TIMEOUT_MS} ms`;
        if (child.pid !== undefined) process.kill(-child.pid, 'SIGKILL');
      }, TIMEOUT_MS);
      child.on('close', (code) => {
        clearTimeout(timer);
        resolve({ code, output });
      });
    });
  }

  remove(): void {
    rmSync(this.path, { recursive: true, force: true });
  }
}

async function main(): Promise<number> {
  const { values } = parseArgs({
    options: {
      list: { type: 'string' },
      only: { type: 'string', default: '' },
      'tests-only': { type: 'boolean', default: false },
      help: { type: 'boolean', default: false },
    },
  });
  if (values.help) {
    console.log(USAGE);
    return 0;
  }
  const listed = values.list === undefined ? Object.values(FAULTS).flat() : (FAULTS[values.list] ?? []);
  const chosen = listed.filter(({ file, what }) => `${file} ${what}`.includes(values.only));
  const tree = new Tree();
  let found = 0;
  try {
    for (const fault of chosen) {
      const { verdict, by } = await tree.try(fault, values['tests-only']);
      if (verdict === 'found') found++;
      console.log(`${verdict}: ${fault.file}: ${fault.what}\n  ${by}`);
    }
  } finally {
    tree.remove();
  }
  console.log(`\n${chosen.length} small faults, ${found} found`);
  return found === chosen.length && found > 0 ? 0 : 1;
}

process.exitCode = await main();
