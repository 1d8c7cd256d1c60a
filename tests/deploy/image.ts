// Builds the unchanged Dockerfile with buildah, which needs neither a container engine nor an overlay file system.
import { execFileSync } from 'node:child_process';
import { copyFileSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { makeBaseTree } from './base-image.ts';
import { ROOT, runTool, tool } from './tools.ts';

/** The files of an image, and the settings that an engine needs to run it. */
export interface Image {
  readonly root: string;
  readonly user: string;
  readonly workdir: string;
  readonly env: Readonly<Record<string, string>>;
  readonly entrypoint: readonly string[];
  readonly cmd: readonly string[];
  readonly healthcheck: readonly string[];
}

/** The settings of an image in Docker's format. */
interface DockerConfig {
  readonly User: string;
  readonly WorkingDir: string;
  readonly Env: readonly string[];
  readonly Entrypoint: readonly string[];
  readonly Cmd: readonly string[];
  readonly Healthcheck: { readonly Test: readonly string[] };
}

type Buildah = (...args: string[]) => string;

const BASE_PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';
/** The place of npm's settings during the build. */
const NPM_SETTINGS = '/run/npm';

/** Returns a buildah that keeps its images in the directory, apart from those of the user. */
function buildahIn(directory: string): Buildah {
  // With --root, buildah ignores the variable STORAGE_DRIVER, so the driver is an option.
  const store = [
    '--storage-driver=vfs',
    '--root',
    join(directory, 'store'),
    '--runroot',
    join(directory, 'run'),
  ];
  const env = { ...process.env, BUILDAH_ISOLATION: 'chroot', TMPDIR: directory };
  return (...args) => runTool('buildah', [...store, ...args], { env }).trim();
}

/** Makes a base image without a registry, and returns its name. */
function makeBase(buildah: Buildah, tree: string): string {
  makeBaseTree(tree);
  const container = buildah('from', 'scratch');
  buildah('add', container, tree, '/');
  rmSync(tree, { recursive: true });
  buildah('config', '--env', `PATH=${BASE_PATH}`, container);
  buildah('commit', '--rm', container, 'localhost/base');
  return 'localhost/base';
}

/** Returns the options that give the build the npm registry of this machine, and the CA that npm trusts here. */
function npmMounts(folder: string): string[] {
  const setting = (name: string): string =>
    execFileSync('npm', ['config', 'get', name], { cwd: ROOT, encoding: 'utf8' }).trim();
  mkdirSync(folder);
  const lines = [`registry=${setting('registry')}`];
  const cafile = setting('cafile');
  if (cafile !== 'null') {
    copyFileSync(cafile, join(folder, 'ca.crt'));
    lines.push(`cafile=${NPM_SETTINGS}/ca.crt`);
  }
  writeFileSync(join(folder, 'npmrc'), lines.join('\n'));
  return ['--volume', `${folder}:${NPM_SETTINGS}:ro`, '--volume', `${folder}/npmrc:/root/.npmrc:ro`];
}

/**
 * Builds the image and unpacks it. The base is the image that `TEST_BASE_IMAGE` names, or else a stand-in.
 *
 * @param directory gets all files of the build, so removing it cleans up.
 */
export function buildImage(directory: string): Image {
  tool('buildah');
  if (process.getuid?.() !== 0) throw new Error('run this as root: the image has files of another user');
  const buildah = buildahIn(directory);
  const base = process.env['TEST_BASE_IMAGE'] || makeBase(buildah, join(directory, 'base'));
  const mounts = npmMounts(join(directory, 'npm'));
  // Only Docker's format keeps the health check.
  buildah('build', '--format=docker', `--build-arg=BASE=${base}`, ...mounts, '--tag=localhost/evenkeel', '.');

  const config: DockerConfig = JSON.parse(buildah('inspect', '--type=image', 'localhost/evenkeel')).Docker
    .config;
  return {
    root: buildah('mount', buildah('from', '--pull-never', 'localhost/evenkeel')),
    user: config.User,
    workdir: config.WorkingDir,
    env: Object.fromEntries(config.Env.map((variable) => variable.split(/=(.*)/s, 2))),
    entrypoint: config.Entrypoint,
    cmd: config.Cmd,
    // The first word is CMD.
    healthcheck: config.Healthcheck.Test.slice(1),
  };
}
