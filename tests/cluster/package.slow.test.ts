import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { once } from 'node:events';
import { tmpdir } from 'node:os';
import { join, posix } from 'node:path';
import { buildSync } from 'esbuild';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { freePorts, rpc, until } from '../support/processes/cluster.ts';
import { dependencies, installed, pack, type Packed } from '../support/processes/packed.ts';

const ROOT = join(import.meta.dirname, '..', '..');
const TSC = join(ROOT, 'node_modules', 'typescript', 'bin', 'tsc');
const EXAMPLES = [
  'plan',
  'node',
  'broker',
  'admin',
  'memory-broker',
  'counter/service',
  'counter/client',
  'fenced-counter',
];

let directory: string;
let packed: Packed;
/** A project with the package's own dependencies and the types that a TypeScript project on Node has. */
let project: string;

beforeAll(() => {
  directory = mkdtempSync(join(tmpdir(), 'evenkeel-package-'));
  packed = pack(directory);
  const packages = [...dependencies(), '@types/node', 'undici-types'];
  project = installed(join(directory, 'project'), packed, packages);
}, 300_000);
afterAll(() => rmSync(directory, { recursive: true, force: true }));

/**
 * Runs Node and returns its output. An error shows both outputs, because the compiler reports errors on
 * stdout.
 */
function node(cwd: string, ...args: string[]): string {
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { cwd, encoding: 'utf8' });
  if (status !== 0) throw new Error(`node ${args.join(' ')} exited with ${status}:\n${stdout}${stderr}`);
  return stdout;
}

describe('the tarball', () => {
  it('has every file that its pages link to', () => {
    const broken = packed.files
      .filter((file) => file.endsWith('.md'))
      .flatMap((page) =>
        [...readFileSync(join(ROOT, page), 'utf8').matchAll(/\]\(([^)#\s]+)[^)]*\)/g)]
          .map(([, link = '']) => link)
          .filter((link) => !/^[a-z]+:/.test(link))
          .map((link) => posix.join(posix.dirname(page), link))
          .filter((target) => !packed.files.some((file) => file === target || file.startsWith(`${target}/`)))
          .map((target) => `${page} -> ${target}`),
      );
    expect(broken).toEqual([]);
  });

  it('has no source maps, because it has no sources', () => {
    expect(packed.files.filter((file) => file.endsWith('.map'))).toEqual([]);
  });

  it('runs as a command from any folder, through the link that npm makes', () => {
    // npm installs the unpacked tarball, which has its dependencies already, without a registry.
    const prefix = join(directory, 'global');
    const flags = [
      '--global',
      '--prefix',
      prefix,
      '--offline',
      '--ignore-scripts',
      '--no-audit',
      '--no-fund',
    ];
    execFileSync('npm', ['install', ...flags, join(project, 'node_modules', 'evenkeel')], { cwd: directory });
    const link = join(prefix, 'bin', 'evenkeel');
    const file = join(project, 'node_modules', 'evenkeel', 'examples', 'lopsided.json');
    const output = execFileSync(link, ['plan', '-f', file], { cwd: tmpdir(), encoding: 'utf8' });
    expect(output).toContain('minimum leader moves: 13');
  });
});

it('the package has a bill of materials with all its dependencies, and no development tool', () => {
  const bill = readFileSync(join(project, 'node_modules/evenkeel/dist/sbom.cdx.json'), 'utf8');
  const names = (JSON.parse(bill) as { components: { name: string }[] }).components.map(({ name }) => name);
  expect(names).toEqual(
    expect.arrayContaining([
      ...dependencies(),
      'classic-level',
      'preact',
      'marked',
      '@fontsource-variable/inter',
    ]),
  );
  expect(names).not.toContain('vitest');
});

describe('one part of the package', () => {
  it.each([
    ['evenkeel/raft', []],
    ['evenkeel/placement', []],
    ['evenkeel/client', ['js-yaml', 'msgpackr', 'ws']],
    ['evenkeel/postgres', ['js-yaml', 'msgpackr', 'ws']],
    ['evenkeel/cluster-file', ['js-yaml', 'msgpackr', 'zod']],
  ])('%s runs with %j installed and nothing else', (part, packages) => {
    const alone = installed(join(directory, part.replace('/', '-')), packed, packages);
    const script = `console.log(Object.keys(await import('${part}')).length > 0)`;
    expect(node(alone, '--input-type=module', '-e', script)).toBe('true\n');
  });
});

it.each([
  ['esm', 'mjs', ''],
  [
    'esm',
    'banner.mjs',
    "import { createRequire } from 'node:module'; const require = createRequire(import.meta.url);",
  ],
  ['cjs', 'cjs', ''],
] as const)(
  'a worker that esbuild has bundled as %s (.%s) joins a test cluster',
  (format, extension, banner) => {
    const program = `
    import { joinCluster } from 'evenkeel/client';
    joinCluster({ id: 'w1', resources: { jobs: { shards: 2 } } }).then((worker) => {
      console.log(worker.state);
      return worker.close();
    });`;
    // Outside the project, where no package can be found.
    const outfile = join(directory, `bundled.${extension}`);
    const stdin = { contents: program, resolveDir: project };
    buildSync({
      stdin,
      outfile,
      format,
      bundle: true,
      platform: 'node',
      banner: { js: banner },
      logLevel: 'error',
    });
    const test = `
    import { spawn } from 'node:child_process';
    import { startTestCluster } from 'evenkeel/testing';
    const cluster = await startTestCluster({ leaseMs: 10_000 });
    const env = { EVENKEEL_ENDPOINTS: cluster.endpoints };
    spawn(process.execPath, [process.argv[1]], { env, stdio: 'inherit' }).on('exit', () => cluster.close());`;
    expect(node(project, '--input-type=module', '-e', test, outfile)).toBe('serving\n');
  },
);

describe('the examples', () => {
  const running: ChildProcess[] = [];
  let endpoints = '';
  afterAll(() => {
    for (const child of running) child.kill('SIGKILL');
  });

  /** Starts an example that runs until Ctrl-C, and waits for its first line. */
  async function start(name: string, ...args: string[]): Promise<ChildProcess> {
    const stdio = ['ignore', 'pipe', 'inherit'] as const;
    const child = spawn(process.execPath, [join('out', `${name}.js`), ...args], {
      cwd: project,
      env: { ...process.env, EVENKEEL_ENDPOINTS: endpoints },
      stdio: [...stdio],
    });
    running.push(child);
    await once(child.stdout, 'data');
    return child;
  }

  async function interrupt(child: ChildProcess): Promise<unknown> {
    child.kill('SIGINT');
    const [code] = await once(child, 'exit');
    return code;
  }

  it('compile in a strict project, and run against a node that one of them starts', async () => {
    const source = join(project, 'src');
    mkdirSync(source);
    for (const name of EXAMPLES) cpSync(join(ROOT, 'examples', `${name}.ts`), join(source, `${name}.ts`));
    const strict = ['strict', 'noUncheckedIndexedAccess', 'exactOptionalPropertyTypes'];
    const compilerOptions = {
      ...Object.fromEntries(strict.map((option) => [option, true])),
      target: 'es2023',
      module: 'nodenext',
      types: ['node'],
      skipLibCheck: false,
      rootDir: 'src',
      outDir: 'out',
    };
    writeFileSync(join(project, 'tsconfig.json'), JSON.stringify({ compilerOptions, include: ['src'] }));
    node(project, TSC, '-p', '.');

    const lopsided = join(project, 'node_modules', 'evenkeel', 'examples', 'lopsided.json');
    expect(node(project, 'out/plan.js', lopsided)).toContain('until the cluster is balanced: 13');

    const [port, peerPort] = await freePorts(2);
    const address = `127.0.0.1:${port}`;
    const served = await start('node', address, `127.0.0.1:${peerPort}`, join(directory, 'data'));
    const broker = await start('broker', 'b1', address);
    expect(node(project, 'out/admin.js', 'payments', address)).toContain('leaders per broker: {"b1":6}');
    await rpc(address, 'resource.alter', { name: 'payments', replicationFactor: 1, minInSync: 1 });

    endpoints = address;
    const worker = await start('counter/service', 'w1', join(directory, 'counters'));
    expect(await interrupt(await start('counter/client'))).toBe(0);
    expect(await interrupt(worker)).toBe(0);

    expect(await interrupt(broker)).toBe(0);
    const restarted = await start('broker', 'b1', address);
    await until('its shards', async () => {
      const { items } = await rpc<{ items: unknown[] }>(address, 'shard.list', {
        resource: 'payments',
        unhealthy: true,
      });
      return items.length === 0;
    });
    expect(await interrupt(restarted)).toBe(0);
    expect(await interrupt(await start('memory-broker', 'm1', 'example'))).toBe(0);
    expect(await interrupt(served)).toBe(0);
  });
});
