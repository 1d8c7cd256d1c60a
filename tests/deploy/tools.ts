// Finds and runs the programs that check the deployment files. A missing one fails the check: nothing is skipped.
import { spawnSync, type SpawnSyncOptions } from 'node:child_process';
import { accessSync, constants } from 'node:fs';
import { delimiter, join } from 'node:path';

export const ROOT = join(import.meta.dirname, '..', '..');

const debian = (name: string): string => `apt-get install ${name}`;
const condaForge = (name: string): string => `conda install -c conda-forge ${name}`;
const MINIFORGE = 'the installer of Miniforge, from https://conda-forge.org/download/';

const INSTALL = {
  actionlint: condaForge('actionlint'),
  buildah: debian('buildah'),
  conda: MINIFORGE,
  debootstrap: debian('debootstrap debian-archive-keyring'),
  'docker-compose': condaForge('docker-compose'),
  etcd: condaForge('etcd'),
  helm: condaForge('kubernetes-helm'),
  ip: debian('iproute2'),
  'kube-apiserver': condaForge('kubernetes-server'),
  'kube-controller-manager': condaForge('kubernetes-server'),
  'kube-scheduler': condaForge('kubernetes-server'),
  kubectl: condaForge('kubernetes-client'),
  mamba: MINIFORGE,
  micromamba: MINIFORGE,
  nsenter: debian('util-linux'),
  prometheus: debian('prometheus'),
  promtool: debian('prometheus'),
  shellcheck: condaForge('shellcheck'),
  'systemd-analyze': debian('systemd'),
  unshare: debian('util-linux'),
};

export type Tool = keyof typeof INSTALL;

function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}

function pathOf(name: Tool): string | undefined {
  const folders = (process.env['PATH'] ?? '').split(delimiter);
  return folders.map((folder) => join(folder, name)).find(isExecutable);
}

/** Returns the first installed one of tools that do the same job, or throws an error that names them. */
export function firstTool(names: readonly [Tool, ...Tool[]]): Tool {
  const found = names.find((name) => pathOf(name) !== undefined);
  if (found === undefined)
    throw new Error(`none of ${names.join(', ')} is on PATH. Install one with: ${INSTALL[names[0]]}`);
  return found;
}

/** Returns the path of a tool, or throws an error that says how to install it. */
export function tool(name: Tool): string {
  const path = pathOf(name);
  if (path === undefined) throw new Error(`${name} is not on PATH. Install it with: ${INSTALL[name]}`);
  return path;
}

/** Runs a tool in the repository's root and returns its stdout. If it fails, the error has all that it printed. */
export function runTool(name: Tool, args: string[], options: SpawnSyncOptions = {}): string {
  const { status, stdout, stderr, error } = spawnSync(tool(name), args, {
    cwd: ROOT,
    ...options,
    encoding: 'utf8',
  });
  if (error) throw error;
  if (status !== 0) throw new Error(`${name} ${args.join(' ')} exited with ${status}:\n${stdout}${stderr}`);
  return stdout;
}
