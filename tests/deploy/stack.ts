// Runs the services of docker-compose.yml without an engine, and without changing their commands. Each gets a network
// namespace, a read-only root, its volumes and the user of its image. Nothing is reachable from outside.
import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import {
  existsSync,
  mkdirSync,
  readFileSync,
  realpathSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import type { Image } from './image.ts';
import { runTool, tool } from './tools.ts';

/** What the containers read as their memory limit. The kernel does not enforce it. */
export const MEMORY_LIMIT = 1024 ** 3;

interface Mount {
  readonly type: 'volume' | 'bind';
  readonly source: string;
  readonly target: string;
  readonly read_only?: boolean;
  readonly volume?: { readonly subpath?: string; readonly nocopy?: boolean };
}

export interface Service {
  readonly image: string;
  readonly build?: unknown;
  readonly pull_policy?: string;
  readonly init?: boolean;
  readonly entrypoint: string[] | null;
  readonly command: string[] | null;
  readonly environment?: Record<string, string>;
  readonly depends_on?: Record<string, { readonly condition: string }>;
  readonly ports?: { readonly host_ip: string }[];
  readonly volumes: Mount[];
}

/** Returns the services of these profiles, as Compose resolves them. */
export function composeServices(...profiles: string[]): Record<string, Service> {
  const flags = profiles.flatMap((profile) => ['--profile', profile]);
  const json = runTool('docker-compose', [...flags, 'config', '--format', 'json']);
  return JSON.parse(json.replaceAll('$$', '$')).services;
}

interface Runnable extends Image {
  /** By their place in the image: directories of this machine that stand in for its programs. */
  readonly borrowed?: Readonly<Record<string, string>>;
}

export interface Container {
  readonly child: ChildProcess;
  readonly ended: Promise<{ code: number | null; stdout: string; stderr: string }>;
}

const quote = (word: string): string => `'${word.replaceAll("'", "'\\''")}'`;

function write(path: string, text: string): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text);
}

/** Stands in for prom/prometheus, with its user and command line. */
function prometheusImage(root: string): Runnable {
  execFileSync('install', ['-d', '-o', '65534', '-g', '65534', join(root, 'prometheus')]);
  for (const folder of ['usr', 'proc', 'dev']) mkdirSync(join(root, folder));
  for (const folder of ['bin', 'sbin', 'lib', 'lib64']) symlinkSync(`usr/${folder}`, join(root, folder));
  return {
    root,
    user: '65534:65534',
    workdir: '/prometheus',
    env: { PATH: '/usr/local/bin:/usr/bin' },
    entrypoint: ['prometheus'],
    cmd: ['--config.file=/etc/prometheus/prometheus.yml', '--storage.tsdb.path=/prometheus'],
    healthcheck: [],
    borrowed: { '/usr': '/usr', '/usr/local': dirname(dirname(realpathSync(tool('prometheus')))) },
  };
}

/** Adds the files that an engine provides. */
function completeRoot(root: string, hosts: string): void {
  write(join(root, 'etc/hosts'), `127.0.0.1 localhost\n${hosts}`);
  const group = /^0::(.*)/.exec(readFileSync('/proc/self/cgroup', 'utf8'))?.[1] ?? '';
  const version1 = ['memory/memory.limit_in_bytes', 'memory/memory.soft_limit_in_bytes'];
  for (const file of [...version1, `${group}/memory.max`, `${group}/memory.high`])
    write(join(root, 'sys/fs/cgroup', file), `${MEMORY_LIMIT}\n`);
}

export class Stack {
  readonly services = composeServices('*');
  readonly image: Image;
  readonly #prometheus: Runnable;
  readonly #directory: string;
  /** By service: a process that keeps its network namespace alive. */
  readonly #networks = new Map<string, ChildProcess>();
  readonly #containers = new Map<string, Container>();
  readonly #children: ChildProcess[] = [];

  /** @param directory gets the volumes. */
  constructor(image: Image, directory: string) {
    this.#directory = directory;
    this.image = image;
    this.#prometheus = prometheusImage(join(directory, 'prometheus'));
  }

  /** Joins the services by a bridge, which is in a namespace too. */
  async connect(): Promise<void> {
    const bridge = await this.#addNetwork('bridge');
    this.#ip('bridge', 'link add name br0 type bridge', 'link set br0 up');
    let hosts = '';
    for (const [index, name] of Object.keys(this.services).entries()) {
      const address = `192.0.2.${index + 1}`;
      await this.#addNetwork(name);
      this.#ip(
        name,
        `link add name eth0 type veth peer name veth${index} netns ${bridge.pid}`,
        `address add ${address}/24 dev eth0`,
        'link set eth0 up',
        'link set lo up',
      );
      this.#ip('bridge', `link set veth${index} master br0 up`);
      hosts += `${address} ${name}\n`;
    }
    for (const { root } of [this.image, this.#prometheus]) completeRoot(root, hosts);
  }

  /** Starts services after those that they depend on, like `up`. */
  async up(...names: string[]): Promise<void> {
    for (const name of names) {
      for (const [other, { condition }] of Object.entries(this.services[name]!.depends_on ?? {})) {
        await this.up(other);
        if (condition === 'service_completed_successfully') await outputOf(this.#containers.get(other)!);
      }
      if (!this.#containers.has(name)) this.#containers.set(name, this.#start(name, this.#commandOf(name)));
    }
  }

  /** Sends SIGTERM to those of the services that run, like `stop`, and returns the exit codes. */
  async stop(...names: string[]): Promise<(number | null)[]> {
    const codes = [];
    for (const name of names) {
      const { child, ended } = this.#containers.get(name)!;
      child.kill();
      codes.push((await ended).code);
      this.#containers.delete(name);
    }
    return codes;
  }

  /** Runs the entry point of a service with other arguments, like `run`, and returns its stdout. */
  run(name: string, ...args: string[]): Promise<string> {
    return this.exec(name, ...this.#imageOf(name).entrypoint, ...args);
  }

  /** Runs a command beside a service, like `exec`, and returns its stdout. */
  exec(name: string, ...command: string[]): Promise<string> {
    return outputOf(this.#start(name, command));
  }

  /** Returns the arguments of `nsenter` that enter the network of a service. */
  networkOf(name: string): string[] {
    return ['--target', String(this.#networks.get(name)?.pid), '--net'];
  }

  async close(): Promise<void> {
    const running = this.#children.filter((child) => child.exitCode === null && child.signalCode === null);
    for (const child of running) child.kill('SIGKILL');
    await Promise.all(running.map((child) => once(child, 'exit')));
  }

  async #addNetwork(name: string): Promise<ChildProcess> {
    const holder = spawn(tool('unshare'), ['--net', 'sh', '-c', 'echo && exec cat']);
    this.#children.push(holder);
    this.#networks.set(name, holder);
    const [first] = await Promise.race([once(holder.stdout, 'data'), once(holder.stderr, 'data')]);
    if (String(first) !== '\n') throw new Error(`cannot make a network namespace: ${first}`);
    return holder;
  }

  #ip(name: string, ...commands: string[]): void {
    runTool('nsenter', [...this.networkOf(name), tool('ip'), '-batch', '-'], { input: commands.join('\n') });
  }

  #imageOf(name: string): Runnable {
    return name === 'prometheus' ? this.#prometheus : this.image;
  }

  #commandOf(name: string): string[] {
    const { entrypoint, command } = this.services[name]!;
    const image = this.#imageOf(name);
    return [...(entrypoint ?? image.entrypoint), ...(command ?? image.cmd)];
  }

  /** Returns the source of a mount. A new volume takes the owner and mode of its place in the image. */
  #sourceOf({ type, source, target, volume }: Mount, root: string): string {
    if (type === 'bind') return source;
    const path = join(this.#directory, `volume-${source}`);
    if (!existsSync(path) && !volume?.nocopy) execFileSync('cp', ['-a', join(root, target), path]);
    return join(path, volume?.subpath ?? '');
  }

  #start(name: string, command: string[]): Container {
    const { volumes, environment } = this.services[name]!;
    const image = this.#imageOf(name);
    const { root, borrowed = {} } = image;
    const bind = (source: string, target: string, mode = 'ro'): string[] => [
      'mount',
      '-o',
      `bind,${mode}`,
      source,
      join(root, target),
    ];
    const mounts = volumes.map((mount) => {
      const source = this.#sourceOf(mount, root);
      if (statSync(source).isFile()) write(join(root, mount.target), '');
      else mkdirSync(join(root, mount.target), { recursive: true });
      return bind(source, mount.target, mount.read_only ? 'ro' : 'rw');
    });
    const [user = '', group = ''] = image.user.split(':');
    const variables = Object.entries({ ...image.env, ...environment }).map((pair) => pair.join('='));
    const steps = [
      bind(root, '/'),
      ...Object.entries(borrowed).map(([target, source]) => bind(source, target)),
      bind('/dev', '/dev', 'rw'),
      ['mount', '-t', 'proc', 'proc', join(root, 'proc')],
      ...mounts,
      [
        ['exec', 'chroot', root],
        ['setpriv', '--reuid', user, '--regid', group, '--clear-groups', '--no-new-privs'],
        ['--bounding-set', '-all', '--pdeathsig', 'KILL'],
        ['env', '--ignore-environment', '--chdir', image.workdir, ...variables],
        command,
      ].flat(),
    ];
    const script = steps.map((words) => words.map(quote).join(' ')).join('\n');
    const child = spawn(tool('nsenter'), [
      ...this.networkOf(name),
      tool('unshare'),
      '--mount',
      'sh',
      '-ec',
      script,
    ]);
    this.#children.push(child);
    const output = { stdout: '', stderr: '' };
    child.stdout.on('data', (data) => (output.stdout += data));
    child.stderr.on('data', (data) => (output.stderr += data));
    return { child, ended: once(child, 'close').then(([code]) => ({ code, ...output })) };
  }
}

async function outputOf({ ended }: Container): Promise<string> {
  const { code, stdout, stderr } = await ended;
  if (code !== 0) throw new Error(`a container exited with ${code}:\n${stdout}${stderr}`);
  return stdout;
}
