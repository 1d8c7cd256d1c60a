// Plays all that a control plane lacks: machines in three zones, their kubelets, disks, DNS and the routing of services.
import { chmodSync, mkdirSync, renameSync, symlinkSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ControlPlane, Resource } from './control-plane.ts';
import { MAIN, onLoopback, Pod } from './pod.ts';

const ZONES = ['a', 'b', 'c'];
const LOOK_EVERY_MS = 500;
const RESTART_AFTER_MS = 2_000;

export class Kubelet {
  /** Has the program `evenkeel`, as the image does. */
  readonly bin: string;
  /** Every pod that has run, oldest first, by its uid. */
  readonly pods = new Map<string, Pod>();
  /** What a real kubelet would have acted on, and errors of this one. */
  readonly troubles: string[] = [];
  readonly #api: ControlPlane;
  readonly #directory: string;
  readonly #hostsFile: string;
  readonly #tasks: Promise<void>[] = [];
  readonly #deleted = new Set<string>();
  readonly #provisioned = new Set<string>();
  #hosts: Record<string, string> = {};
  #isStopped = false;

  constructor(api: ControlPlane, directory: string) {
    this.#api = api;
    this.#directory = directory;
    this.#hostsFile = join(directory, 'hosts.json');
    this.bin = join(directory, 'bin');
  }

  async start(): Promise<void> {
    mkdirSync(this.bin);
    symlinkSync(MAIN, join(this.bin, 'evenkeel'));
    for (const zone of ZONES) {
      const name = `machine-${zone}`;
      const labels = { 'topology.kubernetes.io/zone': zone, 'kubernetes.io/hostname': name };
      const capacity = { cpu: '64', memory: '256Gi', pods: '110' };
      const status = { capacity, allocatable: capacity, conditions: [{ type: 'Ready', status: 'True' }] };
      await this.#api.call('POST', '/api/v1/nodes', { metadata: { name, labels }, status });
    }
    this.#inBackground(this.#watch());
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all([...this.pods.values()].map((pod) => pod.kill()));
    await Promise.all(this.#tasks);
  }

  /** The address of a name in the cluster's DNS. */
  addressOf(host: string): string | undefined {
    return this.#hosts[host];
  }

  /** The directory behind a claim. */
  diskOf(claim: Resource): string {
    return join(this.#directory, 'disks', claim.metadata.uid);
  }

  #inBackground(task: Promise<void>): void {
    this.#tasks.push(task.catch((error) => void this.troubles.push(String(error.stack))));
  }

  async #watch(): Promise<void> {
    while (!this.#isStopped) {
      await this.#provision();
      await this.#publishNames();
      for (const object of await this.#api.list('/api/v1/pods')) {
        const { uid, deletionTimestamp } = object.metadata;
        if (deletionTimestamp !== undefined) this.#deleted.add(uid);
        if (object.spec.nodeName !== undefined && !this.pods.has(uid)) this.#inBackground(this.#run(object));
      }
      await sleep(LOOK_EVERY_MS);
    }
  }

  async #provision(): Promise<void> {
    for (const claim of await this.#api.list('/api/v1/persistentvolumeclaims')) {
      const { uid, name, namespace } = claim.metadata;
      if (this.#provisioned.has(uid)) continue;
      const path = this.diskOf(claim);
      this.#provisioned.add(uid);
      mkdirSync(join(path, 'lost+found'), { recursive: true });
      chmodSync(path, 0o2775);
      const { accessModes, storageClassName, resources } = claim.spec;
      const place = { claimRef: { uid, name, namespace }, hostPath: { path } };
      const spec = { accessModes, storageClassName, capacity: resources.requests, ...place };
      await this.#api.call('POST', '/api/v1/persistentvolumes', { metadata: { name: uid }, spec });
    }
  }

  /** Names lead to the endpoints that Kubernetes calls ready. A service leads to its first. */
  async #publishNames(): Promise<void> {
    const hosts: Record<string, string> = {};
    for (const { metadata, endpoints } of await this.#api.list('/apis/discovery.k8s.io/v1/endpointslices')) {
      const service = `${metadata.labels['kubernetes.io/service-name']}.${metadata.namespace}.svc`;
      for (const { addresses, conditions, hostname } of endpoints ?? []) {
        if (conditions.ready !== true) continue;
        hosts[service] ??= onLoopback(addresses[0]);
        if (hostname !== undefined) hosts[`${hostname}.${service}`] = onLoopback(addresses[0]);
      }
    }
    this.#hosts = hosts;
    writeFileSync(`${this.#hostsFile}.new`, JSON.stringify(hosts));
    renameSync(`${this.#hostsFile}.new`, this.#hostsFile);
  }

  async #run(object: Resource): Promise<void> {
    const { uid, name, namespace } = object.metadata;
    const pod = new Pod(this.#api, object, {
      ip: `10.244.0.${this.pods.size + 1}`,
      root: join(this.#directory, 'pods', uid),
      env: {
        PATH: [this.bin, dirname(process.execPath), '/usr/bin', '/bin'].join(delimiter),
        NODE_OPTIONS: `--import=${new URL('./cluster-dns.mjs', import.meta.url).href}`,
        TEST_HOSTS: this.#hostsFile,
      },
    });
    this.pods.set(uid, pod);
    const path = `/api/v1/namespaces/${namespace}/pods/${name}`;
    let reported = '';
    const report = async (phase: string, isReady: boolean): Promise<void> => {
      if (reported === `${phase} ${isReady}`) return;
      reported = `${phase} ${isReady}`;
      const ready = { type: 'Ready', status: isReady ? 'True' : 'False', lastTransitionTime: new Date() };
      const status = { phase, podIP: pod.ip, podIPs: [{ ip: pod.ip }], conditions: [ready] };
      await this.#api.call('PATCH', `${path}/status`, { status });
    };
    const isWanted = (): boolean => !this.#isStopped && !this.#deleted.has(uid);
    while (isWanted()) {
      if (await pod.start()) {
        await report('Running', false);
        await this.#probe(pod, isWanted, (isReady) => report('Running', isReady));
        if (!isWanted() || object.spec.restartPolicy === 'Never') break;
        await report('Running', false);
      }
      await sleep(RESTART_AFTER_MS);
    }
    if (this.#isStopped) return pod.kill();
    await pod.stop();
    await report(pod.exitCodes.at(-1) === 0 ? 'Succeeded' : 'Failed', false);
    while (isWanted()) await sleep(LOOK_EVERY_MS);
    if (this.#isStopped) return;
    // The StatefulSet controller may have been faster, and have made the next pod of this name.
    await this.#api.call('DELETE', path, { gracePeriodSeconds: 0, preconditions: { uid } }).catch((error) => {
      if (error.status !== 404 && error.status !== 409) throw error;
    });
  }

  /** Probes a container until it ends. */
  async #probe(
    pod: Pod,
    isWanted: () => boolean,
    report: (isReady: boolean) => Promise<void>,
  ): Promise<void> {
    let hasStarted = false;
    let failures = 0;
    while (pod.isRunning && isWanted()) {
      hasStarted ||= (await pod.passes('startupProbe')) && (await pod.passes('livenessProbe'));
      if (hasStarted) {
        failures = (await pod.passes('livenessProbe')) ? 0 : failures + 1;
        if (failures === 6) this.troubles.push(`${pod.name} has failed its liveness probe`);
        await report(await pod.passes('readinessProbe'));
      }
      await sleep(LOOK_EVERY_MS);
    }
  }
}
