import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { namedResources, workerLabel } from '../../../placement/model/broker/workers.ts';
import type { Assignment } from '../../../placement/model/index.ts';
import { AdminClient, type AdminParams } from '../../client/index.ts';
import { parseResource } from '../../command/index.ts';
import { EvenkeelError } from '../../errors.ts';
import { sleep } from '../../platform/waits.ts';
import { listShards } from '../commands/shard/command.ts';
import { Child } from '../dev/children.ts';
import { DEV_CLUSTER_ID } from '../dev/group.ts';
import type { CliEnvironment } from '../framework/environment.ts';
import { Violation } from './rules.ts';
import { Subject, type SubjectHost } from './subject.ts';

/** The lease in the check's cluster, which is shorter than the default so that the check is quick. */
export const LEASE_MS = 1_500;
const TIMINGS = ['--heartbeat-ms=250', `--lease-ms=${LEASE_MS}`, '--expiry-ms=2000', '--margin-ms=250'];
/**
 * The policy of the check's cluster. It acts without delay, and does not work around a program that fails to
 * answer.
 */
const POLICY = {
  settleMs: 0,
  dampForMs: 0,
  maxConcurrentHandovers: 1_000,
  fenceTimeoutMs: 3_600_000,
  evictUnresponsive: false,
};
const POLL_MS = 50;
const NODE_START_MS = 60_000;

export interface TrialOptions {
  readonly environment: CliEnvironment;
  readonly command: readonly string[];
  readonly directory: string;
  /** How long each wait may take, ms. */
  readonly patienceMs: number;
}

/** A cluster of one node, and the processes of the checked program in it. */
export class Trial implements SubjectHost {
  readonly environment: CliEnvironment;
  readonly command: readonly string[];
  readonly directory: string;
  readonly newest = new Map<string, number>();
  /** The newest process for each id. */
  readonly subjects = new Map<string, Subject>();
  /** The assignments, as of the last poll. */
  rows: readonly Assignment[] = [];
  readonly #patienceMs: number;
  readonly #child: Child;
  readonly #failure = new AbortController();
  #admin: AdminClient | null = null;

  /** Starts the node. */
  constructor({ environment, command, directory, patienceMs }: TrialOptions) {
    this.environment = environment;
    this.command = command;
    this.directory = directory;
    this.#patienceMs = patienceMs;
    const flags = [
      '--node-id=n1',
      `--cluster-id=${DEV_CLUSTER_ID}`,
      // Any address will do, since nobody dials the only member.
      '--members=n1=127.0.0.1:7501',
      // The node picks its own ports, since a port chosen here could be taken before the node listens.
      '--listen=127.0.0.1:0',
      '--peer-listen=127.0.0.1:0',
      `--data-dir=${join(directory, 'n1')}`,
      '--initial-cluster-state=new',
    ];
    this.#child = new Child('the node', ['serve', ...flags, ...TIMINGS], join(directory, 'n1.log'));
  }

  /** The address of the node, once it is ready. */
  get node(): string {
    const { address } = this.#child;
    if (address === null) throw new EvenkeelError('unavailable', 'the node of the check has not started');
    return address;
  }

  get admin(): AdminClient {
    const { net, clock } = this.environment;
    return (this.#admin ??= new AdminClient({ net, clock, endpoints: [this.node] }));
  }

  /** Resolves once the cluster takes brokers. */
  async ready(): Promise<void> {
    const { clock } = this.environment;
    const endMs = clock.now() + NODE_START_MS;
    while (this.#child.address === null && clock.now() < endMs) await this.#pause();
    await this.admin.call('placement.policy.set', POLICY);
  }

  /** Starts the program with this id, in the directory of any earlier process with that id. */
  async start(id: string): Promise<Subject> {
    const subject = new Subject(id, this, this.subjects.get(id));
    this.subjects.set(id, subject);
    await mkdir(join(this.directory, id), { recursive: true });
    await subject.start();
    return subject;
  }

  /**
   * Creates the resources that a worker's labels name. Invalid labels are skipped, since the node refuses
   * them.
   */
  async prepare(labels: unknown): Promise<void> {
    for (const { resource, shards } of namedResources(Object(labels))) {
      const name = parseResource(resource);
      const constraints = { brokers: workerLabel(resource, Number(shards)) };
      if (name !== null) await this.create({ ...name, shards: Number(shards), durable: false, constraints });
    }
  }

  async create(resource: AdminParams<'resource.create'>): Promise<void> {
    try {
      await this.admin.call('resource.create', resource);
    } catch (error) {
      const code = error instanceof EvenkeelError ? error.code : null;
      if (code === 'already_exists') return;
      if (code !== 'upgrade_required') throw error;
      // The call is retried, since a new cluster raises its version only a moment after it has a leader.
      await this.#pause();
      await this.create(resource);
    }
  }

  /** Makes the present wait, and all later ones, throw this error. */
  fail(error: unknown): void {
    this.#failure.abort(error);
  }

  /**
   * Keeps asking the processes what they serve until `lacking` returns `null`.
   *
   * @throws {Violation} any that happens meanwhile, or the one that `lacking` still returns when time is up.
   */
  async until(lacking: () => Violation | null | Promise<Violation | null>): Promise<void> {
    const { clock } = this.environment;
    const endMs = clock.now() + this.#patienceMs;
    for (;;) {
      for (const subject of this.subjects.values()) subject.poll();
      await this.#pause();
      this.rows = (await listShards(this.admin, {})).items;
      for (const { id, program, mayEnd } of this.subjects.values())
        if (program?.end && !mayEnd) this.fail(new Violation('run', id, `ended with ${program.end}`));
      const violation = await lacking();
      this.#failure.signal.throwIfAborted();
      if (violation === null) return;
      if (clock.now() < endMs) continue;
      violation.message += ` (waited ${this.#patienceMs} ms)`;
      throw violation;
    }
  }

  async close(): Promise<void> {
    this.fail(new EvenkeelError('unavailable', 'the check has ended'));
    await Promise.all(Array.from(this.subjects.values(), (subject) => subject.kill()));
    this.#admin?.close();
    await this.#child.stop();
  }

  async #pause(): Promise<void> {
    await sleep(this.environment.clock, POLL_MS);
    this.#failure.signal.throwIfAborted();
    await this.#child.check();
  }
}
