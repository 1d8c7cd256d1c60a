import type { BrokerSettings } from '../../../placement/model/broker/broker.ts';
import { isNewAddress } from '../../../placement/model/shard/copy-facts.ts';
import { EvenkeelError } from '../../errors.ts';
import type { Random } from '../../platform/random.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';
import { asError } from '../../platform/thrown.ts';
import { unawaited } from '../../platform/unawaited.ts';
import { sleep } from '../../platform/waits.ts';
import type { DiscardMessage, Inventory } from '../../protocol/index.ts';
import type { Connecting } from '../connecting/connection-options.ts';
import type { PositionOf } from '../replica/copy-reporter.ts';
import { DiscardQuestions } from '../replica/discard-questions.ts';
import { inventoryOf, knownIn } from '../replica/inventory.ts';
import type { Leadership } from '../replica/leadership.ts';
import type { BrokerLog } from '../replica/log.ts';
import { Member, type Layer } from '../replica/member.ts';
import type { Joining } from '../replica/membership.ts';
import type { BrokerClient } from '../session/broker-client.ts';
import { SHARDS_PER_REQUEST } from '../session/broker-connection.ts';
import type { ViewUpdate } from '../session/broker-view.ts';
import { SendQueue } from '../session/send-queue.ts';
import { errorLineOf } from '../session/unserved-report.ts';
import { setAside } from './before-following.ts';
import { CopyProber } from './copy-prober.ts';
import { asLogPosition, type Copy, type CopyWork, type ShardRef } from './copy.ts';
import { NO_POSITION, type CopyDirectory, type Entry } from './directory.ts';
import { Gate, type GateOptions } from './gate.ts';
import type { GateHost } from './gated-connection.ts';
import type { LedCopy } from './led-copy.ts';
import { ManagedCopy, type CopyHost } from './managed-copy.ts';
import { labelsOf, type CopiesOptions } from './options.ts';
import { rowOf } from './roles.ts';

const DEFAULT_LIMITS = { answerMs: 5_000, roleMs: 30_000, handOverMs: 5_000, keepDroppedMs: 24 * 3_600_000 };
/** Calls that have waited this long count as stalled, ms. */
const STALLED_MS = 2_000;
const LOADED_POLL_MS = 100;

interface Surroundings {
  readonly connecting: Connecting;
  readonly random: Random;
  readonly log: BrokerLog;
  readonly directory: CopyDirectory;
  readonly joining: Joining;
}

/** A running broker of `manageCopies`: its membership of the cluster, wired to its copies. */
export class CopyBroker<C extends Copy> {
  readonly member: Member<Leadership>;
  readonly #client: BrokerClient;
  readonly #id: string;
  readonly #around: Surroundings;
  readonly #host: CopyHost<C>;
  readonly #copies = new Map<string, ManagedCopy<C>>();
  readonly #gate: Gate | null;
  readonly #addresses: SendQueue;
  readonly #leaseEnd: ResettableTimer;
  readonly #keepDroppedMs: number;
  #hadLease = false;
  /** Whether an update came while the view was too old to act on. */
  #hasMissed = true;
  #freeBytes: number | null = null;
  #upkeep: Promise<void> | null = null;
  #upkeepError = '';
  #isQuiescing = false;
  #stopping: Promise<void> | null = null;

  constructor(options: CopiesOptions<C>, around: Surroundings) {
    const {
      id,
      clusterId,
      open,
      answerMs = DEFAULT_LIMITS.answerMs,
      roleMs = DEFAULT_LIMITS.roleMs,
      handOverMs = DEFAULT_LIMITS.handOverMs,
    } = options;
    const { connecting, random, directory, log, joining } = around;
    const { clock } = connecting;
    this.#id = id;
    this.#around = around;
    this.#keepDroppedMs = options.keepDroppedMs ?? DEFAULT_LIMITS.keepDroppedMs;
    this.member = new Member(
      {
        id,
        clusterId,
        connecting,
        random,
        log,
        addresses: options.addresses ?? {},
        settings: options as Partial<BrokerSettings>,
        labels: labelsOf(options),
        store: { identity: directory.identity, seen: directory.seen, records: directory },
        onLease: joining.onLease,
        onTrouble: joining.onTrouble,
        fail: this.#fail,
      },
      this.#layer(options.reportDeath, answerMs),
    );
    const { client, awake, uncompared, reporter, standing } = this.member;
    this.#client = client;
    this.#leaseEnd = new ResettableTimer(clock);
    this.#addresses = new SendQueue(client, clock, (shards) => this.#sendAddresses(shards));
    this.#gate = options.gate === undefined ? null : this.#createGate(options.gate);
    this.#host = {
      self: id,
      clock: awake,
      log,
      limits: { answerMs, roleMs },
      handOverMs,
      client,
      directory,
      open,
      gate: this.#gate,
      uncompared,
      standing,
      onWaited: this.member.waits.note,
      questions: new DiscardQuestions(client, clock),
      onLeadership: (shard, leadership) => this.#noteLeadership(shard, leadership),
      onChange: (shard) => reporter.changed(shard),
      onOpened: (shard) => this.#addresses.add(shard),
    };
  }

  /** Opens the copies that the directory has, and connects to the cluster meanwhile. */
  start(): void {
    for (const entry of this.#around.directory.entries.values()) this.#manage(entry);
    this.#client.start();
  }

  shards(): { readonly shard: string; readonly epoch: number }[] {
    return this.#served().map(([, { row }]) => ({ shard: row.name ?? row.shard, epoch: row.epoch }));
  }

  async run<T>(shard: ShardRef, work: CopyWork<C, T>): Promise<T> {
    // No write may be newer than the stored position in the cluster's history.
    const flushed = this.#around.directory.seen.flush();
    if (flushed !== null) await flushed;
    const { view } = this.#client;
    const row = typeof shard === 'string' ? view.named(shard) : view.assignments.get(shard.shardId);
    const managed = row && this.#copies.get(row.shard);
    const led = managed && this.#servedBy(managed);
    if (!led) {
      const owner = row && row.leader !== this.#id && { owner: { leader: row.leader, epoch: row.epoch } };
      const name = typeof shard === 'string' ? shard : `the shard with the id ${shard.shardId}`;
      const message = `broker ${this.#id} does not lead ${name} now; resolve its leader and retry`;
      throw new EvenkeelError('unavailable', message, { ...owner });
    }
    this.member.loads.add(led, 1);
    return led.run((signal) => work(managed.engine!.copy, led.row.epoch, signal));
  }

  async close(timeoutMs: number | undefined): Promise<void> {
    if (this.#stopping !== null) return this.#stopping;
    await this.member.close(timeoutMs);
    await this.stop();
  }

  async leave(drain: boolean): Promise<void> {
    await this.member.leave(drain);
    await this.stop();
  }

  /** Closes all copies without telling the cluster. */
  stop(reason: Error | null = null): Promise<void> {
    return (this.#stopping ??= this.#stop(reason));
  }

  async #stop(reason: Error | null): Promise<void> {
    const { directory, joining } = this.#around;
    this.member.stop();
    this.#leaseEnd.clear();
    await Promise.all([this.#upkeep, ...Array.from(this.#copies.values(), (copy) => copy.stop())]);
    this.member.awake.close();
    await directory.close(reason === null && this.#host.uncompared.isEmpty);
    joining.onStopped(reason);
  }

  readonly #fail = (error: unknown): void => unawaited(this.stop(asError(error)));

  readonly #quiesce = (): boolean => {
    this.#isQuiescing = true;
    this.#gate?.drain();
    return this.#copies.values().every(({ led }) => led?.isIdle ?? true);
  };

  #createGate(options: GateOptions): Gate {
    const { connecting, directory } = this.#around;
    const host: GateHost = {
      clock: connecting.clock,
      beforeWrite: () => directory.seen.flush(),
      countLoad: (led) => this.member.loads.add(led, 1),
    };
    return new Gate(options, host, (shard) => {
      const copy = this.#copies.get(shard);
      return copy === undefined ? null : this.#servedBy(copy);
    });
  }

  #servedBy({ led }: ManagedCopy<C>): LedCopy | null {
    return led?.row.state === 'active' && !this.#isQuiescing ? led : null;
  }

  #served(): (readonly [ManagedCopy<C>, LedCopy])[] {
    return [...this.#copies.values()].flatMap((copy) => {
      const led = this.#servedBy(copy);
      return led === null ? [] : [[copy, led] as const];
    });
  }

  #manage(entry: Entry): void {
    const copy = new ManagedCopy(this.#host, entry);
    this.#copies.set(entry.shard, copy);
    unawaited(
      copy.ended.then(() => {
        if (this.#around.directory.entries.get(entry.shard) === entry) return;
        this.#copies.delete(entry.shard);
        this.#follow(entry.shard);
      }),
    );
  }

  #follow(shard: string): void {
    const { view, isViewCurrent } = this.#client;
    const row = view.assignments.get(shard);
    const copy = this.#copies.get(shard);
    // An active row proves nothing about an engine that has failed since it confirmed.
    const hasFailedSince =
      row?.leader === this.#id && row.inSync.includes(this.#id) && !this.member.led.has(shard);
    if (isViewCurrent && !hasFailedSince) this.#host.uncompared.noteRow(shard, row);
    copy?.wake();
    this.#addresses.add(shard);
    if (copy !== undefined || !isViewCurrent || this.#stopping !== null) return;
    if (row !== undefined && row.resourceRevision !== null)
      this.#manage(this.#around.directory.add(shard, row.resourceRevision));
  }

  #update(update: ViewUpdate): void {
    const { view, isViewCurrent } = this.#client;
    const isAll = update.kind === 'all' || this.#hasMissed || update.brokers.length > 0;
    this.#hasMissed = !isViewCurrent;
    if (isViewCurrent) this.#host.uncompared.begin(view.assignments.values());
    for (const shard of isAll ? new Set([...this.#copies.keys(), ...view.assignments.keys()]) : update.shards)
      this.#follow(shard);
  }

  #noteLeadership(shard: string, leadership: Leadership | null): void {
    const { led, confirmer, reporter } = this.member;
    if (leadership === null) {
      this.#gate?.leadershipEnded(shard);
      return void led.delete(shard);
    }
    if (leadership.row.state === 'draining') this.#gate?.drain(shard);
    led.set(shard, leadership);
    if (leadership.row.state === 'assigning') confirmer.opened(shard);
    reporter.changed(shard);
  }

  #sendAddresses(shards: readonly string[]): Promise<void> | null {
    const sender = { broker: this.#id, incarnation: this.#client.view.brokers.get(this.#id)?.incarnation };
    const addresses = shards.flatMap((shard) => {
      const managed = this.#copies.get(shard);
      const row = managed && rowOf(this.#client, managed.entry);
      const address = managed?.condition.isLoading === false ? managed.engine?.copy.address : undefined;
      if (row === undefined || address === undefined) return [];
      // Only the lapsed followers of a leader need its opening, so most restarts cost no entry.
      const opened = row.leader === this.#id && row.lapsed !== undefined ? managed?.opened : undefined;
      const said = { shard, address, ...(opened && { opened }) };
      return isNewAddress(row, sender, said) ? said : [];
    });
    if (addresses.length === 0) return null;
    return this.#client.reportAddresses(addresses);
  }

  readonly #positionOf: PositionOf = ({ shard, resourceRevision }) => {
    const copy = this.#copies.get(shard);
    if (copy?.condition.isLoading === true || resourceRevision === null) return null;
    const position = copy?.entry.resourceRevision === resourceRevision ? copy.entry.position : NO_POSITION;
    return {
      ...asLogPosition(position),
      hasAside: this.#around.directory.hasAside({ shard, resourceRevision }),
    };
  };

  #beat(): void {
    this.#addresses.flushSoon();
    this.#host.questions.beat();
    this.#upkeep ??= this.#keepUp().finally(() => (this.#upkeep = null));
  }

  /** Lets the leaders stand by at the end of the lease, and lead again with a new one. */
  #noteLease(): void {
    const hasLease = this.#client.hasLease();
    if (hasLease !== this.#hadLease) for (const copy of this.#copies.values()) copy.wake();
    this.#hadLease = hasLease;
    if (hasLease) this.#leaseEnd.set(() => this.#noteLease(), this.#client.leaseLeftMs + 1);
  }

  /** Runs only after an answered heartbeat, so nothing is deleted while the cluster refuses the broker. */
  async #keepUp(): Promise<void> {
    const { directory, log } = this.#around;
    if (this.#client.isViewCurrent) directory.known = knownIn(this.#client.view);
    try {
      this.#freeBytes = await directory.freeBytes();
      await directory.aside.deleteOld(this.#keepDroppedMs);
      await Promise.all([directory.save(), directory.seen.flush()]);
      this.#upkeepError = '';
    } catch (error) {
      if (errorLineOf(error) !== this.#upkeepError) log.warn({}, (this.#upkeepError = errorLineOf(error)));
    }
    // A failure is ignored, since the next heartbeat sends the report again.
    this.#client.reportKept(directory.aside.kept).catch(() => {});
  }

  /** Returns the copies with records, once each has shown its position or has failed. */
  async #discards(): Promise<DiscardMessage[]> {
    const isLoading = (): boolean => this.#copies.values().some(({ condition }) => condition.isLoading);
    for (const copy of this.#copies.values()) copy.wake();
    while (this.#stopping === null && isLoading()) await sleep(this.member.awake, LOADED_POLL_MS);
    return Array.from(this.#copies.values(), ({ asDiscard }) => asDiscard);
  }

  async #inventory(): Promise<Inventory> {
    const copies = (await this.#discards()).map(({ shard, resourceRevision, lastEpoch, end }) => ({
      shard,
      resourceRevision,
      lastEpoch: end === 0 ? 0 : lastEpoch,
    }));
    const { view } = this.#client;
    return inventoryOf(view.revision > 0 ? knownIn(view) : this.#around.directory.known, copies);
  }

  async #keep(shards: readonly string[]): Promise<void> {
    for (const copy of shards.flatMap((shard) => this.#copies.get(shard) ?? [])) {
      await copy.stop();
      await setAside(this.#host, copy.entry, copy.entry.position.end > 0 ? 'kept' : 'dropped');
      if (this.#stopping === null) this.#manage(copy.entry);
    }
  }

  async #keepDisplaced(
    ask: (copies: readonly DiscardMessage[]) => Promise<readonly string[]>,
  ): Promise<void> {
    const copies = (await this.#discards()).filter(({ end }) => end > 0);
    for (let at = 0; at < copies.length; at += SHARDS_PER_REQUEST)
      await this.#keep(await ask(copies.slice(at, at + SHARDS_PER_REQUEST)));
  }

  #layer(reportDeath: boolean | undefined, answerMs: number): Layer {
    return {
      prober: new CopyProber(() => this.#client, this.#copies, answerMs),
      restoring: {
        inventory: () => this.#inventory(),
        keep: (shards) => this.#keep(shards),
        replaced: (ask) => this.#keepDisplaced(ask),
      },
      session: {
        reportDeath,
        freeBytes: () => this.#freeBytes,
        copyStates: () => [...this.#copies.values()].flatMap(({ status }) => status ?? []),
        unserved: () =>
          this.#served().flatMap(([, { row, stalledForMs: forMs }]) =>
            forMs < STALLED_MS ? [] : { shard: row.shard, cause: 'appends_stall' as const, forMs },
          ),
      },
      positions: () => this.#positionOf,
      served: () =>
        this.#served().map(([{ entry, sizeBytes }, leadership]) => ({
          shard: entry.shard,
          leadership,
          sizeBytes,
        })),
      quiesce: this.#quiesce,
      onRegistered: () => this.#update({ kind: 'all' }),
      onView: (update) => this.#update(update),
      onHeartbeat: () => this.#noteLease(),
      onBeat: () => this.#beat(),
    };
  }
}
