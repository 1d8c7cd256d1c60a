import { DATA_PATH, DATA_SUBPROTOCOL, MAX_DATA_FRAME_BYTES } from '../../src/broker/index.ts';
import type { Net } from '../../src/platform/net/net.ts';
import type { RecordChecks, SeenRecord } from '../checks/records.ts';
import type { VirtualCluster } from '../cluster.ts';
import { isNonExclusive, minInSyncOf, type SimRecordOperation } from '../scenario.ts';
import { isSimulated } from '../world/disk.ts';
import type { SimRandom } from '../world/random.ts';
import { SimProcess } from '../world/world.ts';

const REQUEST_MS = 2_000;
const OPERATION_MS = 6_000;
const RETRY_MS = 200;
/** The probability that a client asks the broker that answered last, without looking up the leader. */
const HABIT = 0.5;

/** Which broker to ask, and how long to wait for its answer. */
interface Route {
  readonly address: string;
  readonly waitMs: number;
}

type Answer =
  | { readonly type: 'append.ok'; readonly offset: number }
  | { readonly type: 'read.ok'; readonly records: readonly SeenRecord[]; readonly end: number }
  | { readonly type: 'error'; readonly error: { readonly code: string; readonly message: string } };

/**
 * A client of the brokers. It looks up a shard's leader at some node, appends and reads, and never appends a
 * record twice.
 */
export class RecordClient {
  readonly name: string;
  done = false;
  readonly #cluster: VirtualCluster;
  readonly #checks: RecordChecks;
  readonly #process: SimProcess;
  readonly #net: Net;
  readonly #random: SimRandom;
  /** The broker that last answered for a shard. Clients keep asking it, even if it no longer leads. */
  readonly #lastLeader = new Map<string, string>();
  /** The index of the next node to ask. */
  #turn = 0;

  constructor(name: string, cluster: VirtualCluster) {
    this.name = name;
    this.#cluster = cluster;
    this.#checks = cluster.records;
    this.#process = new SimProcess(cluster.world, name, { life: 1, driftPart: 0, wallOffsetMs: 0 });
    this.#random = cluster.world.random(`client ${name}`);
    this.#net = cluster.network.netOf(this.#process);
  }

  async run(operations: readonly SimRecordOperation[]): Promise<void> {
    for (const operation of operations) {
      await this.#sleep(operation.thinkMs);
      const untilMs = this.#cluster.world.nowMs + OPERATION_MS;
      while ((await this.#attempt(operation)) === 'refused' && this.#cluster.world.nowMs < untilMs) {
        await this.#sleep(RETRY_MS);
      }
    }
    this.done = true;
  }

  /** Appends at this broker, without retries. Returns whether the record was acknowledged. */
  async appendOnce(shard: string, value: string, route: Route): Promise<boolean> {
    return (
      (await this.#attempt({ client: this.name, type: 'append', shard, value, thinkMs: 0 }, route)) === 'done'
    );
  }

  /** Reads at this broker, without retries. */
  async readOnce(shard: string, route: Route): Promise<void> {
    await this.#attempt({ client: this.name, type: 'read', shard, value: '', thinkMs: 0 }, route);
  }

  /** Reads each shard until it answers. */
  async readAll(shards: readonly string[]): Promise<void> {
    for (const shard of shards) {
      const operation = { client: this.name, type: 'read' as const, shard, value: '', thinkMs: 0 };
      while ((await this.#attempt(operation)) === 'refused') await this.#sleep(RETRY_MS);
    }
    this.done = true;
  }

  /** Makes one attempt at an operation. Only an operation that was `refused` may be tried again. */
  async #attempt(
    { type, shard, value }: SimRecordOperation,
    route?: Route,
  ): Promise<'done' | 'refused' | 'unknown'> {
    const address = route?.address ?? this.#leaderAddress(shard);
    if (address === null) return 'refused';
    const leastEnd = isNonExclusive(shard) ? 0 : this.#checks.acknowledgedEnd(shard);
    const target = this.#cluster.plan.faults.includes('rename') ? { shardId: shard } : { shard };
    const request = { type, ...target, ...(type === 'append' ? { records: [value] } : { from: 0 }) };
    const checkCopies = this.#cluster.copies.expectCopies(shard, minInSyncOf(this.#cluster.plan));
    const answer = await this.#request(address, request, route?.waitMs ?? REQUEST_MS);
    if (answer === 'unreachable') return 'refused';
    if (answer === 'unanswered') return type === 'append' ? 'unknown' : 'refused';
    switch (answer.type) {
      case 'append.ok':
        checkCopies(answer.offset);
        this.#lastLeader.set(shard, address);
        this.#cluster.service.served(shard);
        this.#checks.acknowledged(shard, answer.offset, value, address);
        this.#cluster.copies.acknowledged(shard);
        return 'done';
      case 'read.ok':
        this.#lastLeader.set(shard, address);
        this.#checks.read(shard, answer, leastEnd, address);
        this.#cluster.copies.acknowledged(shard);
        return 'done';
      case 'error':
        if (answer.error.code === 'unavailable' || answer.error.code === 'too_few_in_sync') return 'refused';
        if (answer.error.code === 'outcome_unknown') return 'unknown';
        // A simulated disk failure.
        if (answer.error.code === 'internal' && isSimulated(answer.error.message)) return 'unknown';
        throw new Error(`${address} answers ${type} with ${answer.error.code}: ${answer.error.message}`);
    }
  }

  #leaderAddress(shard: string): string | null {
    const known = this.#lastLeader.get(shard);
    if (known !== undefined && this.#random.chance(HABIT)) return known;
    const { members } = this.#cluster.plan;
    const id = members[this.#turn++ % members.length] as string;
    return this.#cluster.member(id)?.placement?.addressOf(shard) ?? null;
  }

  async #request(
    address: string,
    request: object,
    waitMs: number,
  ): Promise<Answer | 'unreachable' | 'unanswered'> {
    const options = {
      path: DATA_PATH,
      subprotocol: DATA_SUBPROTOCOL,
      maxPayloadBytes: MAX_DATA_FRAME_BYTES,
      timeoutMs: REQUEST_MS,
    };
    const connection = await this.#net.connect(address, options).catch(() => null);
    if (connection === null) return 'unreachable';
    return new Promise((resolve) => {
      const timer = this.#process.clock.setTimeout(() => connection.terminate(), waitMs);
      connection.onMessage = (data) => {
        resolve(JSON.parse(String(data)) as Answer);
        connection.close(1000, 'done');
      };
      connection.onClose = () => {
        this.#process.clock.clearTimeout(timer);
        resolve('unanswered');
      };
      connection.send(JSON.stringify({ id: 1, ...request }));
    });
  }

  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => {
      this.#process.clock.setTimeout(resolve, ms);
    });
  }
}
