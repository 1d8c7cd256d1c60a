import { isAhead, type LogPosition } from '../../../placement/model/shard/newest.ts';
import { Backoff } from '../../platform/backoff.ts';
import type { Clock } from '../../platform/clock.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';
import type { DiscardMessage, WatchedAssignment } from '../../protocol/index.ts';
import type { DiscardQuestions } from '../replica/discard-questions.ts';
import { givingWay } from '../replica/in-sync-set.ts';
import type { Leadership } from '../replica/leadership.ts';
import type { BrokerLog } from '../replica/log.ts';
import { Opening } from '../replica/opening.ts';
import type { OnWaited } from '../replica/in-sync-set.ts';
import type { Standing } from '../replica/resignation.ts';
import type { UncomparedCopies } from '../replica/uncompared.ts';
import type { BrokerClient } from '../session/broker-client.ts';
import type { CopyStatus } from '../session/copy-states.ts';
import { errorLineOf } from '../session/unserved-report.ts';
import { isInDoubt, noteInSync, setAside, type AsideReason } from './before-following.ts';
import { BehindLeader, compare } from './comparison.ts';
import { CopyCondition } from './condition.ts';
import { asLogPosition, type Copy, type NewCopy, type Position } from './copy.ts';
import type { CopyDirectory, Entry } from './directory.ts';
import { Engine, unlessAborted, type Limits } from './engine.ts';
import type { Gate } from './gate.ts';
import { LedCopy } from './led-copy.ts';
import { askAbsentFollowers, hasLeaderLostWrites, isAdopted, isCountedOn } from './lost-writes.ts';
import { DROP, roleOf, rowOf, STAND_BY, type Role } from './roles.ts';

/** How often the engine is asked, ms: whether it lives, for a copy that catches up or a peer that is awaited, and for its size. */
const EVERY_MS = { check: 1_000, peer: 100, size: 30_000 };
/** The pause between two questions for progress that have brought no news, ms. */
const NO_NEWS_MS = { firstMs: 1, maxMs: 25 };
/** The pause before a failed copy is opened again, ms. It starts anew for a copy that has worked for the longest pause. */
const REOPEN_MS = { firstMs: 250, maxMs: 30_000 };
/** How long an eligible copy waits for a leader that has lost writes to give way, ms. The leader asks once a second. */
const GIVE_WAY_MS = 10_000;

/** What the copies of one broker share. */
export interface CopyHost<C extends Copy> {
  readonly self: string;
  /** A clock that stands still while this process is paused. */
  readonly clock: Clock;
  readonly log: BrokerLog;
  readonly limits: Limits;
  readonly handOverMs: number;
  readonly client: BrokerClient;
  readonly directory: CopyDirectory;
  readonly uncompared: UncomparedCopies;
  readonly questions: DiscardQuestions;
  readonly standing: () => Standing;
  readonly onWaited: OnWaited;
  readonly open: (copy: NewCopy) => C | Promise<C>;
  readonly gate: Pick<Gate, 'open' | 'close'> | null;
  /** Called when a copy has begun or ceased to lead, or its leadership has a new row. */
  readonly onLeadership: (shard: string, leadership: Leadership | null) => void;
  /** Called when a leadership may have something to report. */
  readonly onChange: (shard: string) => void;
  /** Called when a copy has been opened, or has failed to. */
  readonly onOpened: (shard: string) => void;
}

/**
 * Makes one copy in the engine match its assignment. A single loop makes all calls of the engine. Each step reads the role anew,
 * and returns how long the next may wait.
 */
export class ManagedCopy<C extends Copy> {
  readonly entry: Entry;
  readonly condition = new CopyCondition();
  /** Resolves once the engine is closed for good, because the copy is dropped or the broker stops. */
  readonly ended: Promise<void>;
  sizeBytes: number | undefined;
  /** The lowest position with which this process has opened the copy. Unlike a later one, it shows a disk that went back. */
  opened: LogPosition | undefined;
  readonly #host: CopyHost<C>;
  readonly #pause: ResettableTimer;
  readonly #reopening = new Backoff(REOPEN_MS);
  readonly #noNews = new Backoff(NO_NEWS_MS);
  #engine: Engine<C> | null = null;
  /** The name with which the engine was opened. */
  #name = '';
  /** The key of the role that the engine has, or `null` while it changes. */
  #has: string | null = null;
  #leadership: LedCopy | BehindLeader | null = null;
  /** The leadership of the last epoch, while the engine has led ever since. */
  #ledBefore: LedCopy | null = null;
  /** The position with which the engine has last begun to lead. */
  #opening: Opening | undefined;
  /** The broker that the engine has last followed, unless it has led since. */
  #followed: string | null = null;
  /** The followers whose position this leader is waiting for. */
  readonly #asked = new Set<string>();
  /** The wait of the present step, which is aborted once `isWanted` no longer holds. */
  #wait: { readonly controller: AbortController; readonly isWanted: () => boolean } | null = null;
  /** For an uncompared follower, the position that its leader had. It is compared once it has reached that. */
  #comparedAt: Position | null = null;
  /** `followed` is when a follower last began to follow, was in sync, or changed its position. */
  readonly #atMs = {
    opened: 0,
    reopen: -Infinity,
    check: 0,
    size: -Infinity,
    followed: 0,
    givesWay: Infinity,
  };
  /** Whether the engine has shown its position since it last failed or stopped. It may have been filled again before that. */
  #hasPosition = false;
  /** Set for good once no row names the copy. A later row is that of a shard which has begun anew. */
  #isDropped = false;
  #isStopping = false;
  #isWoken = false;
  #endPause = (): void => {};

  constructor(host: CopyHost<C>, entry: Entry) {
    this.#host = host;
    this.entry = entry;
    this.#pause = new ResettableTimer(host.clock);
    this.ended = Promise.resolve().then(() => this.#loop());
  }

  get engine(): Engine<C> | null {
    return this.#engine;
  }

  /** The leadership, if the copy may serve or drain at this moment. */
  get led(): LedCopy | null {
    const led = this.#leadership;
    return led instanceof LedCopy && !led.hasResigned && this.#role().kind === 'lead' ? led : null;
  }

  /** What the next heartbeat says about the copy. */
  get status(): CopyStatus | null {
    const { client, self } = this.#host;
    const row = this.#isDropped ? undefined : rowOf(client, this.entry);
    if (row === undefined) return null;
    const { shard, isEmptied } = this.entry;
    const said = this.condition.report(row, self);
    if (said?.state === 'failed') return { shard, ...said, keepsLog: said.keepsLog && !isEmptied };
    // The loop is about to refuse an emptied copy. Until then, no heartbeat may clear a mark from an earlier failure.
    return this.#lacksWrites() ? { shard, state: 'loading' } : said && { shard, ...said };
  }

  /** Describes the copy to the cluster before it is given up. The position of a closed engine may be too low, which counts as a cut. */
  get asDiscard(): DiscardMessage {
    const { shard, resourceRevision, position } = this.entry;
    return {
      shard,
      resourceRevision,
      ...asLogPosition(position),
      ...(this.#engine === null && { cut: true }),
    };
  }

  /** Acts on a change of the view or the lease. A leadership that is over ends at once, whatever the engine is doing. */
  wake(): void {
    const { client, self } = this.#host;
    const role = this.#role();
    const leadership = this.#leadership;
    const row = rowOf(client, this.entry);
    if (row?.inSync.includes(self) === true) noteInSync(this.entry, row, client.view);
    if (leadership instanceof LedCopy && role.kind === 'lead' && leadership.continuesWith(role.row)) {
      if (leadership.row !== role.row) {
        leadership.update(role.row);
        this.#host.onLeadership(this.entry.shard, leadership);
      }
    } else if (role.kind !== 'lead' || role.row.generation !== leadership?.row.generation)
      this.#endLeadership();
    if (this.#wait?.isWanted() === false) this.#wait.controller.abort();
    this.#stepSoon();
  }

  /** Closes the engine for good, and leaves its files. */
  stop(): Promise<void> {
    this.#isStopping = true;
    this.wake();
    return this.ended;
  }

  #stepSoon(): void {
    this.#isWoken = true;
    this.#endPause();
  }

  #role(): Role {
    const { client, self } = this.#host;
    if (this.#isStopping) return STAND_BY;
    const role = this.#isDropped ? DROP : roleOf(client, self, this.entry);
    this.#isDropped = role === DROP;
    return role.kind === 'lead' && !this.condition.mayLead(role.row) ? STAND_BY : role;
  }

  async #loop(): Promise<void> {
    while (!this.#isStopping) {
      this.#isWoken = false;
      const waitMs = await this.#step().catch((error: unknown) => this.#fail(error));
      this.#wait = null;
      if (this.#isWoken) continue;
      await new Promise<void>((resolve) => this.#pause.set((this.#endPause = resolve), waitMs));
      this.#pause.clear();
    }
    await this.#close();
  }

  async #step(): Promise<number> {
    const { clock, directory } = this.#host;
    const role = this.#role();
    const engine = this.#engine;
    if (role.kind === 'drop' && !(engine === null && this.condition.isLoading && this.entry.position.end > 0))
      return this.#drop(role);
    if (this.#lacksWrites()) return this.#refuse();
    if (engine === null) return this.#open();
    // A store that has taken a new id must appear under that name.
    if (this.#name !== directory.identity.storeId) return this.#close().then(() => 0);
    if (clock.now() >= this.#atMs.check) return this.#check(engine).then(() => 0);
    if (role.kind === 'lead') return this.#lead(engine, role);
    if (role.kind === 'follow') return this.#follow(engine, role);
    await this.#standBy(engine);
    this.condition.works();
    return EVERY_MS.check;
  }

  /** Returns a signal for a long wait, which aborts when `wake` finds that the wait is no longer wanted. */
  #signalWhile(isWanted: () => boolean): AbortSignal {
    const controller = new AbortController();
    this.#wait = { controller, isWanted: () => !this.#isStopping && isWanted() };
    if (!this.#wait.isWanted()) controller.abort();
    return controller.signal;
  }

  /** Whether the cluster counts on writes that this copy has lost. */
  #lacksWrites(): boolean {
    const { client, self } = this.#host;
    return this.#hasPosition && this.entry.isEmptied && isCountedOn(rowOf(client, this.entry), self);
  }

  /** The engine stays closed, so that no peer takes its position for proof. */
  async #refuse(): Promise<number> {
    await this.#close();
    this.#noteFailure(new Error('this copy has lost its files'));
    return EVERY_MS.check;
  }

  async #open(): Promise<number> {
    const { clock, directory, uncompared, limits, open, gate, onOpened } = this.#host;
    const { shard, slot } = this.entry;
    if (clock.now() < this.#atMs.reopen) return this.#atMs.reopen - clock.now();
    const path = await directory.prepare(this.entry);
    const signal = this.#signalWhile(() => this.entry.position.end > 0 || this.#role().kind !== 'drop');
    if (signal.aborted) return 0;
    const name = (this.#name = directory.identity.storeId);
    const onProgress = this.condition.begin('loading');
    try {
      this.#engine = new Engine(
        await open({ shard, directory: path, slot, name, signal, onProgress }),
        clock,
        limits,
      );
    } catch (error) {
      if (signal.aborted) return 0;
      throw error;
    }
    this.#engine.check();
    if (gate !== null) await gate.open(shard, this.#engine.copy.address);
    this.#has = STAND_BY.key;
    const shown = asLogPosition(this.entry.position);
    const position = asLogPosition(await this.#readPosition(this.#engine));
    if (isAhead(shown, position)) {
      this.condition.wentBack();
      this.entry.hasGoneBack = true;
      uncompared.add(shard);
    }
    if (this.opened === undefined || isAhead(this.opened, position)) this.opened = position;
    await directory.save();
    this.#atMs.opened = clock.now();
    this.condition.end();
    onOpened(shard);
    return 0;
  }

  async #readPosition(engine: Engine<C>): Promise<Position> {
    const position = await engine.position();
    this.entry.isEmptied = position.end === 0 && (this.entry.isEmptied || this.entry.position.end > 0);
    this.#hasPosition = true;
    if (position.end !== this.entry.position.end) this.#atMs.followed = this.#host.clock.now();
    return (this.entry.position = position);
  }

  /** Asks for the position, which shows that the engine lives. */
  async #check(engine: Engine<C>): Promise<void> {
    const { clock, client, uncompared } = this.#host;
    const position = await this.#readPosition(engine);
    const { led } = this;
    led?.noteOwnPosition(position);
    if (led !== null) askAbsentFollowers(engine, led, client.view, this.#asked);
    this.#atMs.check = clock.now() + EVERY_MS.check;
    if (this.#comparedAt !== null && !isAhead(asLogPosition(this.#comparedAt), asLogPosition(position)))
      uncompared.compared(this.entry.shard);
    if (client.isViewCurrent && !uncompared.has(this.entry.shard)) delete this.entry.hasGoneBack;
    if (this.#leadership === null || clock.now() < this.#atMs.size) return;
    this.sizeBytes = await engine.sizeBytes();
    this.#atMs.size = clock.now() + EVERY_MS.size;
  }

  async #standBy(engine: Engine<C>): Promise<void> {
    if (this.#has === STAND_BY.key) return;
    this.#leaveRole();
    await engine.standBy();
    this.#took(STAND_BY);
    await this.#readPosition(engine);
  }

  #leaveRole(): void {
    this.#endLeadership();
    this.#has = this.#ledBefore = this.#comparedAt = null;
    this.#atMs.givesWay = Infinity;
  }

  #took({ key }: Role): void {
    if (key !== this.#has) this.#host.log.info({ shard: this.entry.shard }, `the copy ${key}`);
    this.#has = key;
  }

  async #lead(engine: Engine<C>, role: Role & { kind: 'lead' }): Promise<number> {
    const led = this.#leadership;
    if (led === null) return this.#takeOver(engine, role);
    if (led instanceof BehindLeader || led.hasStoodBy) return EVERY_MS.check;
    // An engine may write a last record when it steps down. The followers must still be there for it, or the histories would part.
    if (led.isDrained) {
      this.#has = null;
      await engine.standBy();
      this.#took(STAND_BY);
      await this.#readPosition(engine);
      led.stoodBy();
      return 0;
    }
    if (await led.measure((awaited) => engine.progress(awaited))) this.#noNews.reset();
    if (led.isDrained) return 0;
    if (led.isAwaited) return this.#noNews.next() - NO_NEWS_MS.firstMs;
    return led.needsOffsetReports ? EVERY_MS.peer : EVERY_MS.check;
  }

  async #takeOver(engine: Engine<C>, role: Role & { kind: 'lead' }): Promise<number> {
    const { self, clock, client, directory, uncompared, standing, handOverMs, onChange } = this.#host;
    const { shard } = this.entry;
    const isCurrent = (): boolean =>
      this.#role().kind === 'lead' && rowOf(client, this.entry)?.epoch === role.row.epoch;
    if (this.#has !== role.key) {
      await this.#standBy(engine);
      if (this.#lacksWrites()) return 0;
      if (isAdopted(role.row, self) && this.entry.position.end === 0 && directory.hasAside(this.entry))
        return this.#takeBack();
      const { position } = this.entry;
      const { row } = role;
      const uncomparedForMs = uncompared.forMs(shard);
      const hasGoneBack =
        uncomparedForMs !== null && this.entry.hasGoneBack === true && row.durable !== false;
      const start = { epoch: row.epoch, ...asLogPosition(position), hasGoneBack };
      const opening = (this.#opening = new Opening(start, uncomparedForMs !== null));
      const verdict = await compare(engine, { row, view: client.view, position, opening, uncomparedForMs });
      if (!isCurrent()) return 0;
      const newest = rowOf(client, this.entry)!;
      const report = verdict === 'isBehind' ? givingWay(newest) : opening.waitingReport(newest);
      if (report !== null) this.#beginLeadership(new BehindLeader(newest, report));
      if (verdict !== 'mayLead' || report !== null) return EVERY_MS.peer;
    }
    this.entry.isEmptied = false;
    await Promise.all([directory.save(), directory.seen.flush()]);
    if (!isCurrent()) return 0;
    const source = this.#followed === null ? null : { broker: this.#followed, position: this.entry.position };
    this.#followed = null;
    await engine.lead(role.row.epoch);
    this.#took(role);
    const { end } = await engine.progress(0);
    if (!isCurrent()) return 0;
    this.#beginLeadership(
      new LedCopy({
        self,
        clock,
        end,
        row: rowOf(client, this.entry)!,
        view: client.view,
        opening: this.#opening!,
        source,
        before: this.#ledBefore,
        standing,
        onWaited: this.#host.onWaited,
        handOverMs,
        hasLease: () => client.hasLease(),
        onWork: () => this.#stepSoon(),
        onChange: () => onChange(shard),
      }),
    );
    return 0;
  }

  async #takeBack(): Promise<number> {
    await this.#close();
    await this.#host.directory.takeBack(this.entry);
    return 0;
  }

  #beginLeadership(leadership: LedCopy | BehindLeader): void {
    this.#leadership = leadership;
    this.#host.onLeadership(this.entry.shard, leadership);
  }

  #endLeadership(): void {
    const leadership = this.#leadership;
    if (leadership === null) return;
    this.#leadership = null;
    this.#ledBefore = leadership instanceof LedCopy ? leadership : null;
    this.#ledBefore?.close();
    this.#host.onLeadership(this.entry.shard, null);
  }

  async #follow(engine: Engine<C>, role: Role & { kind: 'follow' }): Promise<number> {
    const { self, clock, limits, client, directory, uncompared, questions } = this.#host;
    const { row, leader } = role;
    const signal = this.#signalWhile(() => this.#role().key === role.key);
    if (row.inSync.includes(self)) this.#atMs.followed = clock.now();
    // An engine may be unable to resume by itself, as when its leader has dropped the log that it needs.
    const isStuck = clock.now() - this.#atMs.followed > limits.roleMs;
    if (this.#has !== role.key || isStuck) {
      await this.#standBy(engine);
      if (this.entry.position.end > 0 && !row.inSync.includes(self)) {
        const keep = await unlessAborted(questions.mustKeep(this.asDiscard), signal);
        if (keep === true) return this.#setAside('kept');
        const theirs = signal.aborted ? null : await engine.position(leader).catch(() => null);
        if (theirs === null || signal.aborted) return EVERY_MS.peer;
        if (hasLeaderLostWrites(self, this.entry, row, client.view)) return this.#keepLostWrites(row);
        if (isInDoubt(self, this.entry, row, theirs, client.view)) return this.#setAside('inDoubt');
      }
      await directory.seen.flush();
      if (signal.aborted) return 0;
      this.#leaveRole();
      this.#followed = null;
      const follows = await engine.follow(leader, { signal, onProgress: this.condition.begin('copying') });
      this.condition.end();
      if (!follows) return this.#standBy(engine).then(() => 0);
      this.#took(role);
      this.#followed = leader.broker;
      this.#atMs.followed = clock.now();
      this.condition.works();
      await this.#readPosition(engine);
      this.entry.isEmptied = false;
      await directory.save();
    }
    if (uncompared.has(row.shard)) this.#comparedAt ??= await engine.position(leader).catch(() => null);
    return EVERY_MS.check;
  }

  /** An eligible copy first waits, since the leader gives way once it has seen that copy's position. */
  async #keepLostWrites({ eligible }: WatchedAssignment): Promise<number> {
    const { self, clock } = this.#host;
    this.#atMs.givesWay = Math.min(this.#atMs.givesWay, clock.now() + GIVE_WAY_MS);
    const waits = eligible?.includes(self) === true && clock.now() < this.#atMs.givesWay;
    return waits ? EVERY_MS.peer : this.#setAside('kept');
  }

  async #drop(role: Role): Promise<number> {
    const { directory, questions } = this.#host;
    const signal = this.#signalWhile(() => this.#role().key === role.key);
    if (this.#engine !== null) await this.#standBy(this.#engine);
    const keep =
      this.entry.position.end > 0 && (await unlessAborted(questions.mustKeep(this.asDiscard), signal));
    if (signal.aborted) return 0;
    await this.#setAside(keep === true ? 'kept' : 'dropped');
    directory.entries.delete(this.entry.shard);
    this.#isStopping = true;
    return 0;
  }

  async #setAside(reason: AsideReason): Promise<number> {
    await this.#close();
    await setAside(this.#host, this.entry, reason);
    return 0;
  }

  async #fail(error: unknown): Promise<number> {
    const { clock, uncompared } = this.#host;
    if (this.#engine !== null && clock.now() - this.#atMs.opened >= REOPEN_MS.maxMs) this.#reopening.reset();
    this.#noteFailure(error);
    this.#hasPosition = false;
    uncompared.add(this.entry.shard);
    await this.#close();
    this.#atMs.reopen = clock.now() + this.#reopening.next();
    // A failing disk fails every step at once, so even a wake-up has to wait.
    await new Promise<void>((resolve) => clock.setTimeout(resolve, EVERY_MS.peer));
    return 0;
  }

  #noteFailure(error: unknown): void {
    const { self, client, log, onOpened } = this.#host;
    const { shard } = this.entry;
    const row = rowOf(client, this.entry);
    this.#endLeadership();
    if (!this.condition.fail(error, row, row?.leader === self && row.state !== 'assigning')) return;
    log.warn({ shard }, `the copy has failed: ${errorLineOf(error)}`);
    client.beatNow();
    onOpened(shard);
  }

  async #close(): Promise<void> {
    const engine = this.#engine;
    this.#leaveRole();
    this.#host.gate?.close(this.entry.shard);
    this.#engine = null;
    this.condition.begin('loading');
    try {
      await engine?.copy.close();
    } catch (error) {
      this.#host.log.warn({ shard: this.entry.shard }, `close has failed: ${errorLineOf(error)}`);
    }
  }
}
