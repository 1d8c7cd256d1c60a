import { decodeBackup, recoverDirectory, restoreDirectory } from '../../../src/backup/index.ts';
import {
  ReferenceBroker,
  inspectBrokerDirectory,
  type ReferenceBrokerOptions,
} from '../../../src/broker/index.ts';
import type { Command } from '../../../src/command/index.ts';
import { SILENT_LOGGER } from '../../../src/platform/logging/logger.ts';
import { restoreChecks } from '../../../src/health/restore.ts';
import { resource } from '../../support/rows.ts';
import { DataClient } from '../../support/worlds/data-client.ts';
import type { ServerLife } from '../../support/worlds/server-life.ts';
import { ServerWorld } from '../../support/worlds/server-world.ts';

/** One whole node and reference brokers in virtual time, and every record that was acknowledged. */
export class RestoredWorld extends ServerWorld {
  readonly brokers = new Map<string, ReferenceBroker>();
  readonly acknowledged = new Map<string, string[]>();
  life!: ServerLife;
  #directories = 0;
  #dataDir = 'data';

  static async start<World extends RestoredWorld>(
    this: new () => World,
    brokers: readonly string[],
  ): Promise<World> {
    const w = new this();
    await w.startNode();
    for (const id of brokers) w.startBroker(id);
    await w.write({ type: 'setPolicy', expectedRevision: null, patch: { settleMs: 0 } });
    await w.until('the brokers', () => w.state.brokers.size === brokers.length);
    return w;
  }

  get node() {
    return this.life.running.node;
  }

  get state() {
    return this.node.state;
  }

  get waiting(): string {
    return restoreChecks(this.state)[0]?.detail ?? '';
  }

  async startNode(): Promise<void> {
    this.life = this.begin('n1', { dataDir: this.#dataDir }, ['n1']);
    await this.until('a leader', () => this.life.refused !== null || this.leader([this.life]) !== undefined);
    await this.advance(2_000);
  }

  startBroker(id: string, options: Partial<ReferenceBrokerOptions> = {}): void {
    const process = this.process(id);
    const broker = new ReferenceBroker({
      insecure: true,
      id,
      clusterId: 'test',
      endpoints: ['n1:7401'],
      listen: `${id}:1`,
      dataDir: 'data',
      copyRate: 1_000,
      seedRecords: 0,
      clock: process.clock,
      random: process.random,
      log: SILENT_LOGGER,
      net: this.network.netOf(process),
      disk: this.disk(id).diskOf(process),
      onStopped: (error) => this.world.fail(error),
      ...options,
    });
    this.brokers.set(id, broker);
    broker.start().catch((error) => this.world.fail(error));
  }

  async stopBrokers(...ids: string[]): Promise<void> {
    for (const id of ids) await this.outcome(this.brokers.get(id)!.stop());
  }

  leave(id: string): Promise<void> {
    return this.outcome(this.brokers.get(id)!.leave({ drain: false }));
  }

  write(command: Command) {
    return this.outcome(this.node.propose(command, { deadlineMs: 10_000 }));
  }

  async create(name: string, shards: number, replicationFactor = 1): Promise<void> {
    await this.write({ type: 'createResource', resource: resource(name, shards, { replicationFactor }) });
    await this.calm();
  }

  async drain(broker: string): Promise<void> {
    await this.write({ type: 'setDrain', broker, drain: true });
    await this.until('an empty broker', () => !this.state.copies.has(broker));
    await this.calm();
  }

  /** Runs until every shard is served, and then until the brokers have written their catalogs. */
  async calm(): Promise<void> {
    const isCalm = () => {
      const rows = this.state.assignments.list();
      const shards = [...this.state.resources.values()].reduce((sum, row) => sum + row.shards, 0);
      return rows.length === shards && rows.every(({ state, move }) => state === 'active' && move === null);
    };
    await this.until('calm', isCalm, 120_000);
    await this.advance(3_000);
    await this.until('calm', isCalm);
  }

  /** Appends one record to these shards; by default to all. */
  async append(shards = this.state.assignments.list().map(({ shard }) => shard)): Promise<void> {
    for (const shard of shards) {
      const values = this.acknowledged.get(shard) ?? [];
      const value = `${shard} at ${this.world.nowMs}`;
      const answer = await this.#ask('append', shard, { records: [value] });
      if (answer['offset'] !== values.length) throw new Error(`${shard}: ${JSON.stringify(answer)}`);
      this.acknowledged.set(shard, [...values, value]);
    }
  }

  /** Reads the shards that have had an append. */
  async read(): Promise<Map<string, string[]>> {
    const found = new Map<string, string[]>();
    for (const shard of this.acknowledged.keys()) {
      const { records } = await this.#ask('read', shard, { from: 0 });
      found.set(
        shard,
        (records as { value: string }[]).map(({ value }) => value),
      );
    }
    return found;
  }

  async backup(): Promise<Buffer> {
    const { backupId } = await this.outcome(this.node.askMember('n1', 'backup.begin', {}, 1_000));
    const chunks: Buffer[] = [];
    for (let done = false; !done;) {
      const params = { backupId, chunk: chunks.length };
      const answer = await this.outcome(this.node.askMember('n1', 'backup.read', params, 1_000));
      chunks.push(Buffer.from(answer.data, 'base64'));
      done = answer.done;
    }
    return Buffer.concat(chunks);
  }

  /** The node loses its disk, and starts from the backup. */
  async restore(file: Buffer): Promise<void> {
    this.kill(this.life);
    this.#dataDir = `restored-${++this.#directories}`;
    const founder = { nodeId: 'n1', address: 'n1:7501' };
    await this.outcome(restoreDirectory(decodeBackup(file, 'the file'), founder, this.place('n1')));
    await this.startNode();
  }

  /** The node loses its disk, and starts as usual. */
  async formEmpty(): Promise<void> {
    this.kill(this.life);
    this.#dataDir = `empty-${++this.#directories}`;
    await this.startNode();
  }

  async recover(): Promise<void> {
    this.kill(this.life);
    await this.outcome(recoverDirectory('n1:7501', this.place('n1')));
    await this.startNode();
  }

  place(host: string, directory = this.#dataDir) {
    const process = this.process(host);
    const wallMs = Math.floor(process.clock.wallNow());
    return { disk: this.disk(host).diskOf(process), random: process.random, directory, wallMs };
  }

  /** What the directory of a stopped broker has. */
  async contentOf(id: string) {
    const { disk, random } = this.place(id);
    const found = await this.outcome(inspectBrokerDirectory(disk, 'data', random));
    return this.outcome(found!.check());
  }

  #ask(type: string, shard: string, fields: object) {
    const { leader } = this.state.assignments.get(shard)!;
    return this.outcome(new DataClient(this, `${leader}:1`).request(type, { shard, ...fields }));
  }
}
