import { isServing } from '../../../placement/model/broker/broker.ts';
import type { Clock } from '../../platform/clock.ts';
import { SyncTimes } from '../../platform/disk/sync-times.ts';
import type { WatchedAssignment } from '../../protocol/index.ts';
import type { BrokerView, ViewUpdate } from '../session/broker-view.ts';
import type { Net } from '../../platform/net/net.ts';
import { unawaited } from '../../platform/unawaited.ts';
import type { OpenedShard } from './broker-options.ts';
import { CopyBudget } from './copy/budget.ts';
import { COPY_ADDRESS } from './copy/protocol.ts';
import { CopySink, type Cut } from './copy/sink.ts';
import type { Discards } from './discards.ts';
import { GoneFollowers } from '../replica/gone-followers.ts';
import { LedShard } from './led-shard.ts';
import type { OnWaited } from '../replica/in-sync-set.ts';
import type { Standing } from '../replica/resignation.ts';
import type { Catalog } from './storage/catalog.ts';
import { LAST_RECORDS } from './storage/digest.ts';
import type { ShardLog } from './storage/shard-log.ts';
import type { ShardLogs } from './storage/shard-logs.ts';
import { refusesAppends } from './storage/space.ts';
import type { StartCheck } from './start-check.ts';
import type { DiskSpace } from './storage/storage.ts';
import type { UncomparedCopies } from '../replica/uncompared.ts';

export interface ShardKeeperOptions {
  readonly self: string;
  readonly clusterId: string;
  readonly netTo: (leader: string) => Net;
  readonly clock: Clock;
  readonly records: ShardLogs;
  readonly discards: Pick<Discards, 'mustKeep' | 'drop'>;
  readonly catalog: Pick<Catalog, 'noteAcknowledged' | 'acknowledgedEnd' | 'hasLostRecords' | 'noteDropped'>;
  readonly view: BrokerView;
  /** The map in which the keeper lists the leaderships. */
  readonly led?: Map<string, LedShard>;
  /** Without it, the broker vouches for every copy. */
  readonly uncompared?: UncomparedCopies;
  readonly copyRate: number;
  readonly copyBytesPerSecond?: number | undefined;
  /** Returns how much room the storage has. Without it, there is always enough. */
  readonly space?: () => DiskSpace | undefined;
  /** Returns what appends must wait for while the storage frees space, or `null`. */
  readonly freeing?: () => Promise<void> | null;
  /** The check that the storage still runs after the start. Without it, the storage counts as checked. */
  readonly check?: Pick<StartCheck, 'isRunning' | 'hurry'>;
  /** Called when another broker cannot copy a trimmed log, because its storage or release cannot trim. */
  readonly onUnfit?: (broker: string) => void;
  /**
   * Returns this broker's incarnation, or `null` while the view is older than the registration and must not
   * be acted on.
   */
  readonly incarnation: () => number | null;
  /** Called when the connection to a leader is lost, or cannot be opened. */
  readonly onLinkTrouble?: (leader: string) => void;
  /** Called when `lostLeaders` has changed. */
  readonly onLostChange?: () => void;
  /** Calls back once a later heartbeat has been answered. */
  readonly askNodes?: (onAnswer: () => void) => void;
  /** Returns what the broker knows of the others. Without it, its leaders never resign. */
  readonly standing?: () => Standing;
  readonly onWaited?: OnWaited;
  /** Called when a shard may have something to report. */
  readonly onChange: (shard: string) => void;
  /** Called when a shard may be ready to be confirmed: it has opened, been compared, or got a new row. */
  readonly onOpened: (shard: string) => void;
  readonly onOpenedEmpty?: ((opened: OpenedShard) => void) | undefined;
  readonly onFailure: (error: unknown) => void;
}

/**
 * Makes the broker match its assignment rows. It opens and closes the shards that the broker leads, follows
 * the leaders of its other copies, and drops copies that are no longer assigned.
 */
export class ShardKeeper {
  readonly led: Map<string, LedShard>;
  /** Times the disk reads that the followers of the led shards wait for. */
  readonly reads: SyncTimes;
  readonly gone: GoneFollowers;
  readonly #options: ShardKeeperOptions;
  readonly #budget: CopyBudget;
  /** The sink for each leading broker, keyed by that broker's id. */
  readonly #sinks = new Map<string, CopySink>();
  /** For each followed shard, the sink that copies it. */
  readonly #followed = new Map<string, CopySink>();
  /** The shards whose row is being carried out. The value is `true` if the row has changed meanwhile. */
  readonly #busy = new Map<string, boolean>();
  /**
   * For each shard, the leadership that has just ended. It is kept here while a newer row interrupts the
   * opening of the next one.
   */
  readonly #ledBefore = new Map<string, LedShard>();
  /**
   * Whether an update arrived while the view was too old to act on. The next update then goes through every
   * row.
   */
  #missed = false;
  #closed = false;

  constructor(options: ShardKeeperOptions) {
    this.#options = options;
    this.led = options.led ?? new Map();
    this.reads = new SyncTimes(options.clock);
    this.gone = new GoneFollowers(options.clock);
    this.#budget = new CopyBudget(options.clock, options.copyBytesPerSecond);
  }

  /** Returns the brokers that lead shards of this one, and that it has lost. */
  lostLeaders(): string[] {
    return [...this.#sinks].flatMap(([broker, sink]) => (sink.hasLostLeader ? broker : []));
  }

  update(update: ViewUpdate): void {
    const { view, records } = this.#options;
    if (this.#options.incarnation() === null) {
      this.#missed = true;
      return;
    }
    this.#options.uncompared?.begin(view.assignments.values());
    if (update.kind === 'all' || this.#missed) {
      this.#missed = false;
      for (const shard of new Set([...view.assignments.keys(), ...records.shards])) this.#carryOut(shard);
      for (const id of view.brokers.keys()) this.#brokerChanged(id);
      return;
    }
    for (const id of update.brokers) this.#brokerChanged(id);
    for (const shard of update.shards) this.#carryOut(shard);
  }

  /**
   * Resets after a new registration. The broker leads nothing until its new rows say so, and dials its
   * leaders with the new incarnation.
   */
  startOver(): void {
    for (const shard of [...this.led.keys()]) this.#stopLeading(shard);
    for (const sink of this.#sinks.values()) sink.close();
    this.#sinks.clear();
    this.#followed.clear();
    this.#ledBefore.clear();
    this.#missed = true;
  }

  /**
   * Gives up the records below an offset. It keeps enough records that every in-sync copy can still compare
   * its log with this one.
   */
  trim(log: ShardLog, before: number): Promise<void> {
    return log.trim(() => {
      const acknowledged = this.#options.catalog.acknowledgedEnd(log);
      const neededFrom = this.led.get(log.shard)?.neededFrom(acknowledged) ?? acknowledged;
      return this.#isOfItsShard(log) ? Math.min(before, neededFrom - LAST_RECORDS) : 0;
    });
  }

  close(): void {
    this.#closed = true;
    this.gone.close();
    for (const shard of [...this.led.keys()]) this.#stopLeading(shard);
    for (const sink of this.#sinks.values()) sink.close();
    this.#sinks.clear();
  }

  /**
   * Whether the log is known to belong to the shard's current history. Any other log must not be trimmed,
   * since it may hold records that the shard lacks.
   */
  #isOfItsShard({ shard, wasKept }: ShardLog): boolean {
    const { view, self } = this.#options;
    const sink = this.#followed.get(shard);
    const isInSync = view.assignments.get(shard)?.inSync.includes(self) === true;
    return (
      !wasKept && (this.led.has(shard) || (sink !== undefined && (isInSync || sink.hasContinued(shard))))
    );
  }

  #carryOut(shard: string): void {
    if (this.#busy.has(shard)) {
      this.#busy.set(shard, true);
      return;
    }
    this.#busy.set(shard, false);
    unawaited(this.#work(shard));
  }

  async #work(shard: string): Promise<void> {
    try {
      do {
        this.#busy.set(shard, false);
        await this.#apply(shard, this.#options.view.assignments.get(shard));
      } while (this.#busy.get(shard) === true && !this.#closed);
    } catch (error) {
      if (!this.#closed) this.#options.onFailure(error);
    } finally {
      this.#busy.delete(shard);
    }
  }

  /**
   * Makes the local log match the shard's row: drops an obsolete log, and then leads or follows. The row or the
   * registration can change during any `await`, so both are checked again before a log is dropped or served.
   */
  async #apply(shard: string, row: WatchedAssignment | undefined): Promise<void> {
    const { self, records, discards } = this.#options;
    const incarnation = this.#options.incarnation();
    if (this.#closed || incarnation === null) return;
    this.#options.uncompared?.noteRow(shard, row);
    // The resource is deleted. Nothing is done yet, since another change soon removes the row.
    if (row?.resourceRevision === null) return;
    const isCurrent = (): boolean =>
      !this.#closed &&
      this.#options.incarnation() === incarnation &&
      this.#options.view.assignments.get(shard) === row;
    const own = records.get(shard);
    // The local log is obsolete if no row names this broker any more, or the resource was deleted and created
    // again.
    if (row === undefined || own?.resourceRevision !== row.resourceRevision) {
      this.#stopLeading(shard);
      this.#unfollow(shard);
      if (own !== undefined) {
        const keep = await discards.mustKeep(own);
        if (!isCurrent()) return;
        await discards.drop(shard, keep);
        this.#options.catalog.noteDropped(shard);
      }
      if (row === undefined) return;
    }
    // A broker that is named as the leader but is not in sync neither leads nor follows.
    const leads = row.leader === self && row.inSync.includes(self);
    const open = this.led.get(shard);
    if (leads && open?.continuesWith(row) === true) return this.#lead(row, open.log);
    // The new leadership is handed the one that it replaces on this broker, if there is one.
    const before = leads ? (open ?? this.#ledBefore.get(shard)) : undefined;
    this.#stopLeading(shard);
    if (row.leader === self) this.#unfollow(shard);
    if (leads && row.adopted === true) await records.undrop(shard, row.resourceRevision);
    const log = await records.openShard(shard, row.resourceRevision);
    // An epoch begins at the end of the log, so the last write of the previous epoch must finish first.
    if (leads) await log.idle();
    // The row of an earlier registration gives no right to lead, even if the view has no newer row yet.
    if (this.#closed || this.#options.incarnation() !== incarnation) return;
    if (this.#options.view.assignments.get(shard) !== row) {
      // A newer row has arrived and will be applied next, so the previous leadership is kept for that call.
      if (before !== undefined) this.#ledBefore.set(shard, before);
    } else if (leads) this.#lead(row, log, before);
    else if (row.leader !== self) this.#follow(row, log);
  }

  #lead(row: WatchedAssignment, log: ShardLog, before?: LedShard): void {
    const { self, clock, copyRate, onChange, onOpened, onOpenedEmpty, onFailure } = this.#options;
    const { shard } = row;
    const led = this.led.get(shard);
    if (led === undefined) {
      const opened = new LedShard({
        self,
        row,
        log,
        before,
        clock,
        reads: this.reads,
        copyRate,
        budget: this.#budget,
        onUnfit: this.#options.onUnfit,
        isDiskFull: () => refusesAppends(this.#options.space?.()),
        freeing: this.#options.freeing,
        check: this.#options.check,
        standing: this.#options.standing,
        onWaited: this.#options.onWaited,
        gone: this.gone,
        askNodes: this.#options.askNodes,
        uncomparedForMs: () => this.#options.uncompared?.forMs(shard) ?? null,
        acknowledgedBefore: this.#options.catalog.acknowledgedEnd(log),
        hasLostRecords: this.#options.catalog.hasLostRecords(log),
        onCompared: () => onOpened(shard),
        onChange: () => onChange(shard),
        onFailure,
      });
      this.led.set(shard, opened);
      if (log.end === 0) onOpenedEmpty?.({ shard, append: (payloads) => opened.append(payloads) });
    } else {
      led.update(row);
    }
    if (row.state === 'assigning') onOpened(shard);
    onChange(shard);
  }

  /**
   * Handles a leader's `truncate`: the leader lacks this copy's records from `to` on. As a rule those were
   * never acknowledged, and are simply cut. If they may have been, or the logs come from two histories, the
   * whole copy is set aside and copied again. It is also copied again if trims have left the logs nothing in
   * common.
   */
  async #cut(log: ShardLog, { to: end, differs, beginAt }: Cut, isFollowed: () => boolean): Promise<void> {
    const { discards, catalog } = this.#options;
    if (log.isEmpty && beginAt !== undefined && beginAt > log.start)
      return log.trim(() => (log.isEmpty && isFollowed() ? beginAt : 0));
    const endBefore = log.end;
    const keep =
      differs === true ||
      end < log.start ||
      end < catalog.acknowledgedEnd(log) ||
      (await discards.mustKeep(log, { cut: true }));
    if (this.#closed || !isFollowed() || log.end !== endBefore) return;
    // A cut that empties a trimmed log becomes a drop. That gives the storage the chance to set the log
    // aside, which it also has for a cut to 0.
    if (!keep && beginAt === undefined && (end === 0 || end > log.start)) return log.truncate(end);
    this.#unfollow(log.shard);
    await discards.drop(log.shard, keep);
    catalog.noteDropped(log.shard);
    this.#carryOut(log.shard);
  }

  #stopLeading(shard: string): void {
    const led = this.led.get(shard);
    if (led !== undefined) this.#options.catalog.noteAcknowledged(led.log, led.acknowledged);
    led?.close();
    this.led.delete(shard);
    this.#ledBefore.delete(shard);
  }

  #follow(row: WatchedAssignment, log: ShardLog): void {
    const sink = this.#sinkTo(row.leader);
    const before = this.#followed.get(row.shard);
    if (before !== sink) this.#unfollow(row.shard);
    if (sink === null) return;
    this.#followed.set(row.shard, sink);
    sink.follow(log, row.epoch);
  }

  #unfollow(shard: string): void {
    const sink = this.#followed.get(shard);
    if (sink === undefined) return;
    this.#followed.delete(shard);
    sink.unfollow(shard);
    if (!sink.isIdle) return;
    sink.close();
    for (const [id, one] of this.#sinks) if (one === sink) this.#sinks.delete(id);
  }

  /**
   * Returns the sink that copies from this broker, and creates it if needed. Returns `null` while the
   * broker's address is unknown.
   */
  #sinkTo(broker: string): CopySink | null {
    const { netTo, clock, clusterId, self, view, catalog } = this.#options;
    const incarnation = this.#options.incarnation();
    const address = view.brokers.get(broker)?.addresses[COPY_ADDRESS];
    if (address === undefined || incarnation === null) return null;
    const known = this.#sinks.get(broker);
    if (known?.address === address && known.incarnation === incarnation) return known;
    const cut = this.#cut.bind(this);
    const onAcknowledged = catalog.noteAcknowledged.bind(catalog);
    const lacksSpace = (): boolean => this.#options.space?.() === 'exhausted';
    const net = netTo(broker);
    const sink = new CopySink({
      freeing: this.#options.freeing,
      uncompared: this.#options.uncompared,
      net,
      clock,
      clusterId,
      self,
      leader: broker,
      onTrouble: () => this.#options.onLinkTrouble?.(broker),
      onLostChange: () => this.#options.onLostChange?.(),
      address,
      incarnation,
      cut,
      onAcknowledged,
      lacksSpace,
    });
    this.#sinks.set(broker, sink);
    return sink;
  }

  /**
   * Handles another broker's new address or registration. Its copies of the shards led here are compared
   * again, and the shards that it leads are followed at the new address.
   */
  #brokerChanged(id: string): void {
    const { view } = this.#options;
    const incarnation = view.countsFrom(id) ?? Infinity;
    for (const led of this.led.values()) led.forget(id, incarnation);
    // What is known of an earlier outage must not count against a broker that has returned.
    if (isServing(view.brokers.get(id))) this.gone.heard(id);
    const sink = this.#sinks.get(id);
    if (sink !== undefined && sink.address === view.brokers.get(id)?.addresses[COPY_ADDRESS]) return;
    for (const row of view.assignments.values()) if (row.leader === id) this.#carryOut(row.shard);
  }
}
