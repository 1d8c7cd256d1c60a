// Makes a stand-in for the Dockerfile's base image, for machines that reach no image registry.
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { firstTool, ROOT, runTool, tool, type Tool } from './tools.ts';

const CONDAS = ['micromamba', 'mamba', 'conda'] as const satisfies readonly Tool[];

/** Fills a new directory with the Debian release and the major version of Node that the Dockerfile names. */
export function makeBaseTree(tree: string): void {
  const dockerfile = readFileSync(join(ROOT, 'Dockerfile'), 'utf8');
  const [, major, debian] = /^ARG BASE=node:(\d+)\.[\d.]+-(\w+)-slim$/m.exec(dockerfile) ?? [];
  if (debian === undefined) throw new Error('BASE in the Dockerfile is not node:VERSION-RELEASE-slim');
  // A missing tool should be named before the downloads begin.
  tool('debootstrap');
  const conda = firstTool(CONDAS);

  const mirror = process.env['TEST_DEBIAN_MIRROR'] || 'http://deb.debian.org/debian';
  // Debootstrap mounts /proc in the tree. A namespace ends that mount even if debootstrap is killed.
  const options = ['--variant=minbase', '--force-check-gpg'];
  runTool('unshare', ['--mount', tool('debootstrap'), ...options, debian, tree, mirror]);

  // The official image has Node in /usr/local too. Conda installs only into a new directory.
  const prefix = join(tree, 'usr/local');
  rmSync(prefix, { recursive: true });
  const channel = ['--override-channels', '--channel', 'conda-forge'];
  runTool(conda, ['create', '--yes', '--quiet', '--prefix', prefix, ...channel, `nodejs=${major}`]);

  // The builder copies the whole tree for each stage, so the tree should be small.
  for (const folder of ['var/cache/apt', 'var/lib/apt/lists', 'usr/share/locale', 'usr/local/include'])
    rmSync(join(tree, folder), { recursive: true, force: true });
}
