// Runs the containers of a pod as local processes. Each has its mounts below a directory, and they share a loopback address.
import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { chownSync, mkdirSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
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

type Variables = Record<string, string>;

const expanded = (text: string, env: Variables): string =>
  text.replaceAll(/\$\((\w+)\)/g, (reference, name) => env[name] ?? reference);

const isAlive = ({ exitCode, signalCode }: ChildProcess): boolean => exitCode === null && signalCode === null;

export class Pod {
  readonly ip: string;
  /** Of all its containers and hooks. */
  output = '';
  /** Of its first container, or of an init container that has failed. */
  readonly exitCodes: number[] = [];
  readonly #api: ControlPlane;
  readonly #object: Resource;
  readonly #container: Resource;
  readonly #root: string;
  readonly #imageEnv: Variables;
  /** By the name of the container. */
  readonly #env = new Map<string, Variables>();
  #child: ChildProcess | null = null;
  /** The containers after the first one. */
  #sidecars: ChildProcess[] = [];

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
    this.#imageEnv = host.env;
  }

  get name(): string {
    return this.#object.metadata.name;
  }

  get isRunning(): boolean {
    return this.#child !== null;
  }

  /** Returns false if a secret that it needs does not exist yet, or if an init container fails. */
  async start(): Promise<boolean> {
    const { initContainers = [], containers, volumes } = this.#object.spec;
    await this.kill();
    rmSync(this.#root, { recursive: true, force: true });
    try {
      for (const volume of volumes) await this.#provide(volume);
    } catch (error) {
      if ((error as Resource).status !== 404) throw error;
      this.output += `${String(error)}\n`;
      return false;
    }
    for (const container of initContainers) {
      const [code] = await once(await this.#run(container), 'exit');
      if (code === 0) continue;
      this.exitCodes.push(code ?? 137);
      return false;
    }
    for (const container of containers.slice(1)) this.#sidecars.push(await this.#run(container));
    this.#child = await this.#run(this.#container);
    this.#child.on('exit', (code) => {
      this.#child = null;
      this.exitCodes.push(code ?? 137);
    });
    return true;
  }

  /** Brings the mounted secrets up to date, as a kubelet does every minute or so. */
  async updateSecrets(): Promise<void> {
    for (const volume of this.#object.spec.volumes) if ('projected' in volume) await this.#provide(volume);
  }

  /** Returns the directory that has all mounts of a container. */
  rootOf(container: string): string {
    return join(this.#root, 'containers', container);
  }

  /** Runs the hook, sends SIGTERM, and kills the process at the end of the grace period. */
  async stop(): Promise<void> {
    const child = this.#child;
    if (child === null) return;
    const exited = Promise.all([child, ...this.#sidecars].filter(isAlive).map((each) => once(each, 'exit')));
    for (const sidecar of this.#sidecars) sidecar.kill('SIGTERM');
    const graceMs = this.#object.spec.terminationGracePeriodSeconds * 1_000;
    const late = sleep(graceMs, null, { ref: false });
    const hook = this.#container.lifecycle?.preStop?.exec.command;
    if (hook !== undefined) await Promise.race([once(this.#spawn(this.#container, hook), 'exit'), late]);
    child.kill('SIGTERM');
    await Promise.race([exited, late]);
    await this.kill();
  }

  async kill(): Promise<void> {
    for (const child of [this.#child, ...this.#sidecars.splice(0)])
      if (child?.kill('SIGKILL') === true) await once(child, 'exit');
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

  async #run(container: Resource): Promise<ChildProcess> {
    const { env: variables = [], volumeMounts, command = ['evenkeel'], args = [] } = container;
    for (const { name, mountPath } of volumeMounts) {
      const path = join(this.rootOf(container.name), mountPath);
      mkdirSync(dirname(path), { recursive: true });
      symlinkSync(join(this.#root, 'volumes', name), path);
    }
    const env = { ...this.#imageEnv };
    for (const variable of variables) env[variable.name] = await this.#valueOf(variable, env);
    this.#env.set(container.name, env);
    return this.#spawn(
      container,
      [...command, ...args].map((word) => expanded(word, env)),
    );
  }

  #spawn(container: Resource, words: string[]): ChildProcess {
    const [program = '', ...args] = words.map((word) => this.#local(container, word));
    const env = Object.fromEntries(
      Object.entries(this.#env.get(container.name) ?? {}).map(([name, value]) => [
        name,
        this.#local(container, value),
      ]),
    );
    const { runAsUser: uid, runAsGroup: gid } = this.#object.spec.securityContext;
    const child = spawn(program, args, {
      env,
      cwd: this.rootOf(container.name),
      ...(AS_POD_USER && { uid, gid }),
    });
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (data) => (this.output += data));
    return child;
  }

  #local({ name, volumeMounts }: Resource, text: string): string {
    const mounts = volumeMounts.map(({ mountPath }: Resource) => mountPath);
    return text
      .replaceAll(new RegExp(mounts.join('|'), 'g'), (path) => this.rootOf(name) + path)
      .replaceAll('0.0.0.0', onLoopback(this.ip));
  }

  async #valueOf({ value = '', valueFrom }: Resource, env: Variables): Promise<string> {
    if (valueFrom === undefined) return expanded(value, env);
    const { fieldRef, configMapKeyRef } = valueFrom;
    if (configMapKeyRef !== undefined)
      return (await this.#get('configmaps', configMapKeyRef.name)).data[configMapKeyRef.key];
    if (fieldRef.fieldPath === 'status.podIP') return onLoopback(this.ip);
    const { metadata } = this.#object;
    const [, field = '', label] = /^metadata\.(\w+)(?:\['(.+)'])?$/.exec(fieldRef.fieldPath) ?? [];
    return label === undefined ? metadata[field] : (metadata[field][label] ?? '');
  }

  async #provide({ name: volume, persistentVolumeClaim, projected, emptyDir }: Resource): Promise<void> {
    const { securityContext } = this.#object.spec;
    const path = join(this.#root, 'volumes', volume);
    mkdirSync(dirname(path), { recursive: true });
    if (persistentVolumeClaim !== undefined) {
      const claim = await this.#get('persistentvolumeclaims', persistentVolumeClaim.claimName);
      const { spec } = await this.#api.call('GET', `/api/v1/persistentvolumes/${claim.spec.volumeName}`);
      if (AS_POD_USER) chownSync(spec.hostPath.path, 0, securityContext.fsGroup);
      return symlinkSync(spec.hostPath.path, path);
    }
    if (emptyDir !== undefined) {
      mkdirSync(path);
      if (AS_POD_USER) chownSync(path, securityContext.runAsUser, securityContext.fsGroup);
      return;
    }
    for (const { secret } of projected.sources) {
      for (const [name, content] of await this.#filesOf(secret)) {
        const file = join(path, name);
        mkdirSync(dirname(file), { recursive: true });
        // A reader must never see half a file.
        const draft = join(this.#root, 'draft');
        writeFileSync(draft, content, { mode: projected.defaultMode & (AS_POD_USER ? 0o777 : 0o700) });
        if (AS_POD_USER) chownSync(draft, 0, securityContext.fsGroup);
        renameSync(draft, file);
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
