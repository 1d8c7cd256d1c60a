// Runs the container of a pod as a local process. Its mounts lie below a directory, and it has a loopback address of its own.
import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { chownSync, mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ROOT } from '../tools.ts';
import type { ControlPlane, Resource } from './control-plane.ts';

export const MAIN = join(ROOT, 'dist/src/main.js');

/** Whether pods run as their own users, with files of root. That needs root, and a checkout that others can read. */
const AS_POD_USER =
  process.getuid?.() === 0 && spawnSync(process.execPath, [MAIN, '--version'], { uid: 1000 }).status === 0;

/** The API refuses loopback addresses for pods, so 10.244.0.7 stands for 127.244.0.7. */
export const onLoopback = (podIp: string): string => podIp.replace(/^10\./, '127.');

export class Pod {
  readonly ip: string;
  /** Of all its containers and hooks. */
  output = '';
  readonly exitCodes: number[] = [];
  readonly #api: ControlPlane;
  readonly #object: Resource;
  readonly #container: Resource;
  readonly #root: string;
  readonly #env: Record<string, string>;
  #child: ChildProcess | null = null;

  /** @param host - the directory for its mounts, and the variables that stand for its image */
  constructor(
    api: ControlPlane,
    object: Resource,
    host: { ip: string; root: string; env: Record<string, string> },
  ) {
    this.#api = api;
    this.#object = object;
    [this.#container] = object.spec.containers;
    this.ip = host.ip;
    this.#root = host.root;
    this.#env = { ...host.env };
  }

  get name(): string {
    return this.#object.metadata.name;
  }

  get isRunning(): boolean {
    return this.#child !== null;
  }

  /** Returns false if a secret that it needs does not exist yet. */
  async start(): Promise<boolean> {
    const { env = [], volumeMounts, command = ['evenkeel'], args = [] } = this.#container;
    rmSync(this.#root, { recursive: true, force: true });
    try {
      for (const { name, mountPath } of volumeMounts) await this.#mount(name, join(this.#root, mountPath));
    } catch (error) {
      if ((error as Resource).status !== 404) throw error;
      this.output += `${String(error)}\n`;
      return false;
    }
    for (const variable of env) this.#env[variable.name] = await this.#valueOf(variable);
    this.#child = this.#spawn([...command, ...args].map((word) => this.#expanded(word)));
    this.#child.on('exit', (code) => {
      this.#child = null;
      this.exitCodes.push(code ?? 137);
    });
    return true;
  }

  /** Runs the hook, sends SIGTERM, and kills the process at the end of the grace period. */
  async stop(): Promise<void> {
    const child = this.#child;
    if (child === null) return;
    const exited = once(child, 'exit');
    const graceMs = this.#object.spec.terminationGracePeriodSeconds * 1_000;
    const late = sleep(graceMs, null, { ref: false });
    const hook = this.#container.lifecycle?.preStop?.exec.command;
    if (hook !== undefined) await Promise.race([once(this.#spawn(hook), 'exit'), late]);
    child.kill('SIGTERM');
    await Promise.race([exited, late]);
    await this.kill();
  }

  async kill(): Promise<void> {
    if (this.#child?.kill('SIGKILL') === true) await once(this.#child, 'exit');
  }

  /** Whether a probe passes now. A container without that probe passes while it runs. */
  async passes(probe: 'startupProbe' | 'livenessProbe' | 'readinessProbe'): Promise<boolean> {
    const { httpGet, timeoutSeconds } = this.#container[probe] ?? {};
    if (httpGet === undefined || !this.isRunning) return this.isRunning;
    const { containerPort } = this.#container.ports.find(({ name }: Resource) => name === httpGet.port);
    const url = `http://${onLoopback(this.ip)}:${containerPort}${httpGet.path}`;
    try {
      const response = await fetch(url, { signal: AbortSignal.timeout(timeoutSeconds * 1_000) });
      await response.text();
      return response.ok;
    } catch {
      return false;
    }
  }

  #spawn(words: string[]): ChildProcess {
    const [program = '', ...args] = words.map((word) => this.#local(word));
    const env = Object.fromEntries(
      Object.entries(this.#env).map(([name, value]) => [name, this.#local(value)]),
    );
    const { runAsUser: uid, runAsGroup: gid } = this.#object.spec.securityContext;
    const child = spawn(program, args, { env, cwd: this.#root, ...(AS_POD_USER && { uid, gid }) });
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (data) => (this.output += data));
    return child;
  }

  #expanded(text: string): string {
    return text.replaceAll(/\$\((\w+)\)/g, (reference, name) => this.#env[name] ?? reference);
  }

  #local(text: string): string {
    const mounts = this.#container.volumeMounts.map(({ mountPath }: Resource) => mountPath);
    return text
      .replaceAll(new RegExp(mounts.join('|'), 'g'), (path) => this.#root + path)
      .replaceAll('0.0.0.0', onLoopback(this.ip));
  }

  async #valueOf({ value = '', valueFrom }: Resource): Promise<string> {
    if (valueFrom === undefined) return this.#expanded(value);
    const { fieldRef, configMapKeyRef } = valueFrom;
    if (configMapKeyRef !== undefined)
      return (await this.#get('configmaps', configMapKeyRef.name)).data[configMapKeyRef.key];
    const { metadata } = this.#object;
    const [, field = '', label] = /^metadata\.(\w+)(?:\['(.+)'])?$/.exec(fieldRef.fieldPath) ?? [];
    return label === undefined ? metadata[field] : (metadata[field][label] ?? '');
  }

  async #mount(volume: string, path: string): Promise<void> {
    const { volumes, securityContext } = this.#object.spec;
    const { persistentVolumeClaim, projected } = volumes.find(({ name }: Resource) => name === volume);
    mkdirSync(dirname(path), { recursive: true });
    if (persistentVolumeClaim !== undefined) {
      const claim = await this.#get('persistentvolumeclaims', persistentVolumeClaim.claimName);
      const { spec } = await this.#api.call('GET', `/api/v1/persistentvolumes/${claim.spec.volumeName}`);
      if (AS_POD_USER) chownSync(spec.hostPath.path, 0, securityContext.fsGroup);
      return symlinkSync(spec.hostPath.path, path);
    }
    for (const { secret } of projected.sources) {
      for (const [name, content] of await this.#filesOf(secret)) {
        const file = join(path, name);
        mkdirSync(dirname(file), { recursive: true });
        writeFileSync(file, content, { mode: projected.defaultMode & (AS_POD_USER ? 0o777 : 0o700) });
        if (AS_POD_USER) chownSync(file, 0, securityContext.fsGroup);
      }
    }
  }

  async #filesOf({ name, items, optional }: Resource): Promise<[string, Buffer][]> {
    const secret = await this.#get('secrets', name).catch((error) => {
      if (optional !== true || error.status !== 404) throw error;
    });
    if (secret === undefined) return [];
    const all = Object.keys(secret.data).map((key) => ({ key, path: key }));
    return (items ?? all).map(({ key, path }: Resource) => [path, Buffer.from(secret.data[key], 'base64')]);
  }

  #get(kind: string, name: string): Promise<Resource> {
    return this.#api.call('GET', `/api/v1/namespaces/${this.#object.metadata.namespace}/${kind}/${name}`);
  }
}
