// Carries out the steps of the Dockerfile without a container engine:
//
//   sudo node_modules/.bin/tsx scripts/replay-image.ts DIR
//
// DIR/rootfs gets the files that the image adds to its base, and DIR/config.json its user, variables and commands.
// This machine stands in for the base image. RUN is not isolated: its absolute paths are only moved into the stage.
import { execFileSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { basename, join, posix, resolve } from 'node:path';

const CONTEXT = join(import.meta.dirname, '..');
const BASE_PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

/** What an engine needs to run the image. */
export interface ImageConfig {
  user: string;
  workdir: string;
  env: Record<string, string>;
  entrypoint: string[];
  cmd: string[];
  healthcheck: string[];
}

interface Stage {
  readonly name: string;
  readonly root: string;
  readonly config: ImageConfig;
}

function instructions(): string[] {
  const lines = readFileSync(join(CONTEXT, 'Dockerfile'), 'utf8').replaceAll(/^\s*#.*\n/gm, '');
  return lines
    .replaceAll(/\s*\\\n\s*/g, ' ')
    .split('\n')
    .filter((line) => line !== '');
}

function newStage(directory: string, name: string): Stage {
  const config = {
    user: '0:0',
    workdir: '/',
    env: { PATH: BASE_PATH },
    entrypoint: [],
    cmd: [],
    healthcheck: [],
  };
  return { name, root: join(directory, `stage-${name}`), config };
}

function pathIn({ root, config }: Stage, path: string): string {
  return join(root, posix.resolve(config.workdir, path));
}

function contextPath(source: string): string {
  const allowed = readFileSync(join(CONTEXT, '.dockerignore'), 'utf8').split('\n');
  if (!allowed.includes(`!${source}`)) throw new Error(`.dockerignore keeps ${source} out of the context`);
  return join(CONTEXT, source);
}

function copy(stage: Stage, words: readonly string[], stages: readonly Stage[]): void {
  const from = stages.find(({ name }) => words[0] === `--from=${name}`);
  const destination = words.at(-1) ?? '';
  for (const word of words.slice(from === undefined ? 0 : 1, -1)) {
    const source = from === undefined ? contextPath(word) : join(from.root, word);
    const intoFolder = destination.endsWith('/') && statSync(source).isFile();
    cpSync(source, join(pathIn(stage, destination), intoFolder ? basename(word) : ''), {
      recursive: true,
      verbatimSymlinks: true,
      filter: (path) => from !== undefined || basename(path) !== 'node_modules',
    });
  }
}

function run(stage: Stage, command: string): void {
  const moved = command.replaceAll(/(?<=\s)\//g, '"$STAGE"/');
  execFileSync('sh', ['-c', moved], {
    cwd: pathIn(stage, '.'),
    env: { ...process.env, STAGE: stage.root },
    stdio: 'inherit',
  });
}

function setVariables({ env }: ImageConfig, words: readonly string[]): void {
  for (const word of words) {
    const [, name = '', value = ''] = /^(\w+)=(.*)$/.exec(word) ?? [];
    env[name] = value.replaceAll(/\$\{(\w+)\}/g, (_all, other: string) => env[other] ?? '');
  }
}

function carryOut(instruction: string, stage: Stage, stages: readonly Stage[]): void {
  const [keyword = '', ...words] = instruction.split(' ');
  const text = words.join(' ');
  const { config } = stage;
  const list = (): string[] => JSON.parse(text.slice(text.indexOf('['))) as string[];
  switch (keyword) {
    case 'COPY':
      return copy(stage, words, stages);
    case 'RUN':
      return run(stage, text);
    case 'ENV':
      return setVariables(config, words);
    case 'WORKDIR':
      config.workdir = posix.resolve(config.workdir, text);
      mkdirSync(pathIn(stage, '.'), { recursive: true });
      return;
    case 'USER':
      config.user = text;
      return;
    case 'ENTRYPOINT':
      config.entrypoint = list();
      return;
    case 'CMD':
      config.cmd = list();
      return;
    case 'HEALTHCHECK':
      config.healthcheck = list();
      return;
    case 'EXPOSE':
    case 'LABEL':
    case 'VOLUME':
      return;
    default:
      throw new Error(`cannot replay ${keyword}`);
  }
}

function replay(directory: string): void {
  const stages: Stage[] = [];
  for (const instruction of instructions()) {
    console.log(instruction);
    const stage = stages.at(-1);
    if (instruction.startsWith('FROM '))
      stages.push(newStage(directory, / AS (\w+)$/.exec(instruction)?.[1] ?? String(stages.length)));
    else if (stage !== undefined) carryOut(instruction, stage, stages);
  }
  const image = stages.pop();
  if (image === undefined) throw new Error('the Dockerfile has no FROM');
  for (const { root } of stages) rmSync(root, { recursive: true });
  renameSync(image.root, join(directory, 'rootfs'));
  writeFileSync(join(directory, 'config.json'), `${JSON.stringify(image.config, null, 2)}\n`);
}

function obstacle(directory: string): string | null {
  const wanted = /^ARG BASE=node:(\d+)/m.exec(instructions().join('\n'))?.[1];
  if (directory === '' || existsSync(directory)) return 'name a directory that does not exist yet';
  if (process.getuid?.() !== 0) return 'run this as root: the image has files of another user';
  if (!process.version.startsWith(`v${wanted}.`))
    return `the image has Node ${wanted}, but this is ${process.version}. Put it on PATH, for example with: conda install -c conda-forge nodejs=${wanted}`;
  return null;
}

const target = process.argv[2] ?? '';
const problem = obstacle(target);
if (problem === null) replay(resolve(target));
else {
  console.error(`error: ${problem}`);
  process.exitCode = 2;
}
