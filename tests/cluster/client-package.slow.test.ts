import { spawnSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buildSync } from 'esbuild';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { VERSION } from '../../src/version.ts';

const ROOT = join(import.meta.dirname, '..', '..');
const PACKAGE = join(ROOT, 'dist', 'client');
const TSC = join(ROOT, 'node_modules', 'typescript', 'bin', 'tsc');

let directory: string;
/** A project with the client and the types of Node, and one that has `evenkeel` too. */
let alone: string;
let both: string;

function project(name: string, hasEvenkeel: boolean) {
  const modules = join(directory, name, 'node_modules');
  cpSync(PACKAGE, join(modules, '@evenkeel/client'), { recursive: true });
  mkdirSync(join(modules, '@types'));
  symlinkSync(join(ROOT, 'node_modules', '@types/node'), join(modules, '@types/node'));
  if (hasEvenkeel) symlinkSync(ROOT, join(modules, 'evenkeel'));
  return join(directory, name);
}

beforeAll(() => {
  directory = mkdtempSync(join(tmpdir(), 'evenkeel-client-'));
  [alone, both] = [project('alone', false), project('both', true)];
});
afterAll(() => rmSync(directory, { recursive: true, force: true }));

function node(cwd: string, ...args: string[]) {
  const { status, stdout, stderr } = spawnSync(process.execPath, args, {
    cwd,
    encoding: 'utf8',
    timeout: 300_000,
  });
  if (status !== 0) throw new Error(`node exited with ${status}:\n${stdout}${stderr}`);
  return stdout.trim();
}

/** Runs a script that has both packages, as `small` and `large`, and a test cluster. */
function withCluster(script: string, cwd = both) {
  const program = `
    import * as small from '@evenkeel/client';
    import * as large from 'evenkeel/client';
    import { startTestCluster } from 'evenkeel/testing';
    const cluster = await startTestCluster({ leaseMs: 10_000, timeoutMs: 120_000 });
    const options = { id: 'w1', resources: { jobs: { shards: 2 } }, endpoints: cluster.endpoints };
    ${script}
    await cluster.close();`;
  return node(cwd, '--input-type=module', '-e', program);
}

function compile(cwd: string, name: string, text: string) {
  writeFileSync(join(cwd, name), text);
  return node(cwd, TSC, '--strict', '--noEmit', '--module', 'nodenext', '--types', 'node', name);
}

it('the client has the version and the exports of `evenkeel/client`', () => {
  const names = (module: string) =>
    node(both, '-e', `Promise.resolve(${module}).then((all) => console.log(Object.keys(all).sort()))`);
  const wanted = names(`import('evenkeel/client')`);
  expect([names(`import('@evenkeel/client')`), names(`require('@evenkeel/client')`)]).toEqual([
    wanted,
    wanted,
  ]);
  expect(node(alone, '-p', `require('@evenkeel/client/package.json').version`)).toBe(VERSION);
});

// Jest cannot require an ES module without a flag, which is why the package has bundles of CommonJS.
it('Jest requires both entries with its default settings', () => {
  const test = `test('loads', () => {
    expect(require('@evenkeel/client').joinCluster).toBeInstanceOf(Function);
    expect(require('@evenkeel/client/postgres').postgresStore).toBeInstanceOf(Function);
  });`;
  writeFileSync(join(alone, 'loads.test.js'), test);
  const jest = join(ROOT, 'node_modules/jest/bin/jest.js');
  const report = node(alone, jest, '--config', '{}', '--no-cache', '--json');
  expect(JSON.parse(report)).toMatchObject({ numPassedTests: 1, success: true });
});

it('its bundles have no `using`, which older releases of webpack and ncc cannot parse', () => {
  const files = ['index.mjs', 'index.cjs', 'postgres.mjs', 'postgres.cjs'];
  expect(files.filter((file) => /\busing [\w$]+ =/.test(readFileSync(join(PACKAGE, file), 'utf8')))).toEqual(
    [],
  );
});

it('its README links only to files of the package', () => {
  const links = readFileSync(join(PACKAGE, 'README.md'), 'utf8').match(/(?<=\]\()[^)]+/g)!;
  expect(links.filter((link) => !existsSync(join(PACKAGE, link)))).toEqual([]);
});

it.each(['mts', 'cts'])('its types compile alone in a strict project: .%s', (extension) => {
  const program = `
    import { AdminClient } from '@evenkeel/client';
    export const shards: Promise<number> = new AdminClient({}).call('resource.show', { name: 'a' }).then(({ resource }) => resource.shards);
    // @ts-expect-error
    new AdminClient({}).call('resource.create', { name: 'a', shards: 'many' });`;
  expect(compile(alone, `typed.${extension}`, program)).toBe('');
});

it('the message and the answer of a call have the types of its handler', () => {
  const program = `
    import { joinCluster, stateByKey, type Worker } from '@evenkeel/client';
    const worker = await joinCluster({
      id: 'w1',
      resources: { sums: { shards: 2 }, names: { shards: 2 } },
      ...stateByKey({ load: () => ({ sum: 0 }) }),
      onCall: {
        sums: ({ add }: { add: number }, { key, state }) => state.use(key, ({ sum }) => ({ sum: sum + add, at: new Date() })),
        names: async (name: string): Promise<number> => (await worker.call('sums', name, { add: 1 })).sum,
      },
    });
    export const answer: { sum: number; at: string } = await worker.call('sums', 'a', { add: 1 });
    // @ts-expect-error
    await worker.call('sums', 'a', { add: 'one' });
    // @ts-expect-error
    export const wrong: string = await worker.call('names', 'a', 'ann');
    export const plain: Worker<'sums' | 'names', unknown> = worker;`;
  expect(compile(alone, 'calls.mts', program)).toBe('');
});

it.each([
  ['import', 'mjs', null],
  ['require', 'cjs', null],
  ['import', 'mjs', 'esm'],
  ['import', 'cjs', 'cjs'],
  ['require', 'cjs', 'cjs'],
  ['require', 'mjs', 'esm'],
] as const)('a worker joins with %s in a .%s file, bundled as %s', (how, extension, format) => {
  const contents = `
    ${how === 'import' ? `import { joinCluster } from '@evenkeel/client'` : `const { joinCluster } = require('@evenkeel/client')`};
    joinCluster({ id: 'w1', resources: { jobs: { shards: 2 } } }).then((worker) => {
      console.log(worker.state);
      return worker.close();
    });`;
  // A bundle lies outside the project, where no package can be found.
  const outfile = join(format === null ? alone : directory, `worker.${extension}`);
  if (format === null) writeFileSync(outfile, contents);
  else
    buildSync({
      stdin: { contents, resolveDir: alone },
      outfile,
      format,
      bundle: true,
      platform: 'node',
      logLevel: 'error',
    });
  const script = `
    const { spawn } = await import('node:child_process');
    const env = { EVENKEEL_ENDPOINTS: cluster.endpoints };
    await new Promise((done) => spawn(process.execPath, [${JSON.stringify(outfile)}], { env, stdio: 'inherit' }).on('exit', done));`;
  expect(withCluster(script)).toBe('serving');
});

describe('both packages in one process', () => {
  it('have types that fit each other', () => {
    const program = `
      import * as small from '@evenkeel/client';
      import type * as large from 'evenkeel/client';
      import { startTestCluster } from 'evenkeel/testing';
      const cluster = await startTestCluster();
      export const parts: [typeof small.joinCluster, small.AdminClient, small.Router] = [cluster.join, cluster.admin, await cluster.router()];
      await cluster.join({ id: 'w1', resources: { jobs: { shards: 2 } }, ...small.stateByKey({ load: () => 1, save() {} }) });
      type Small = { [M in small.AdminMethod]: [small.AdminParams<M>, small.AdminResult<M>] };
      type Large = { [M in large.AdminMethod]: [large.AdminParams<M>, large.AdminResult<M>] };
      export const swap = (a: Small, b: Large): [Large, Small] => [a, b];`;
    expect(compile(both, 'typed.mts', program)).toBe('');
  });

  it("recognise each other's errors, and no others", () => {
    const script = `
      class Own extends small.EvenkeelError {}
      const error = await cluster.admin.call('resource.show', { name: 'none' }).catch((thrown) => thrown);
      const own = new Own('refused', '');
      console.log(error instanceof small.EvenkeelError, own instanceof large.EvenkeelError, own instanceof Own);
      console.log(error instanceof Own, new Error() instanceof small.EvenkeelError, null instanceof small.EvenkeelError);`;
    expect(withCluster(script)).toBe('true true true\nfalse false false');
  });

  it.each([
    ['cluster.join', 'small'],
    ['small.joinCluster', 'large'],
  ])('%s knows the keys of `stateByKey` from the %s one', (joins, other) => {
    const script = `
      const save = (key, { count }) => console.log('saved', key, count);
      const worker = await ${joins}({ ...options, ...${other}.stateByKey({ load: () => ({ count: 0 }), save }) });
      while (worker.owns('jobs', 'a') === null) await new Promise((done) => setTimeout(done, 20));
      const foreign = [...'bcdefgh'].find((key) => small.shardOf(key, 2) !== small.shardOf('a', 2));
      const use = (key) => worker.run('jobs', 'a', ({ state }) => state.use(key, (value) => ++value.count));
      console.log(await use('a'), await use(foreign).catch(({ code }) => code));
      await worker.close();`;
    expect(withCluster(script)).toBe('1 invalid_argument\nsaved a 1');
  });

  it('name their versions if those differ', () => {
    const mixed = project('mixed', true);
    const file = join(mixed, 'node_modules/@evenkeel/client/index.mjs');
    writeFileSync(file, readFileSync(file, 'utf8').replaceAll(`"${VERSION}"`, '"99.0.0"'));
    const script = `
      const error = await new Promise((onError) => cluster.join({ ...options, onError, ...small.stateByKey({ load() {} }) }));
      console.log(error.message);`;
    expect(withCluster(script, mixed)).toContain(
      `stateByKey is of version 99.0.0, but its worker of ${VERSION}`,
    );
  });

  it('exit only once the workers of both have finished', () => {
    const script = `
      const [quick, slow] = [await small.joinCluster(options), await large.joinCluster({ ...options, id: 'w2' })];
      quick.exitOnSignal();
      slow.exitOnSignal();
      await quick.close();
      await new Promise((done) => setTimeout(done, 1_500));
      console.log('still running');
      await slow.close();`;
    expect(withCluster(script)).toBe('still running');
  });
});
