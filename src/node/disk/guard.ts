import { isQuorum, type RaftNode } from '../../../raft/index.ts';
import type { Clock } from '../../platform/clock.ts';
import { EvenkeelError } from '../../errors.ts';
import { bytesText } from '../../platform/text/byte-sizes.ts';
import type { Logger } from '../../platform/logging/logger.ts';
import { unawaited } from '../../platform/unawaited.ts';
import type { ControlNode } from '../control-node.ts';
import type { DiskReport } from '../services.ts';
import { DiskWatch, POLL_EVERY_MS, type DiskStatus, type DiskWatchOptions } from './watch.ts';
import { handOver, successors } from '../members/transfer.ts';

/** How long a member's report of disk trouble counts, ms. The member repeats it after each poll. */
const REPORT_MS = 3 * POLL_EVERY_MS;
/**
 * A leader hands over once its own disk has been in trouble for this long, ms. One slow sync may show in two
 * polls. By then the others have reported too if their disks are no better.
 */
const PATIENCE_MS = 2 * POLL_EVERY_MS;
/** The pause after an attempt to hand over, ms. It is long because writes wait during each attempt. */
const RETRY_MS = 30_000;
/** How long sending a report may take, ms. */
const REPORT_DEADLINE_MS = 1_000;

const hasLostFiles = ({ lost }: DiskStatus): boolean => lost !== undefined;

/** Starts to watch this member's disk, and reports to the leader's `DiskGuard` while it is in trouble. */
export function watchDisk(node: ControlNode, options: Omit<DiskWatchOptions, 'onTrouble'>): DiskWatch {
  const watch = new DiskWatch({
    ...options,
    onTrouble: (disk) => {
      // A failed report is ignored. Without a leader nobody needs it, and the next poll repeats it.
      node.askLeader('disk.report', { member: node.nodeId, disk }, REPORT_DEADLINE_MS).catch(() => {});
    },
  });
  node.serve('node.disk', async () => watch.status);
  watch.start();
  return watch;
}

/**
 * The leader's view of the members' disks. Members report while their disk is nearly full or slow, or has lost its files.
 *
 * If no quorum has free space left, the leader refuses the writes that can wait, so that the cluster's own writes fit
 * for longer. If only its own disk is in trouble, it hands the leadership over.
 */
export class DiskGuard {
  readonly #parts: { readonly raft: RaftNode; readonly clock: Clock };
  readonly #logger: Logger;
  readonly #reports = new Map<string, DiskReport & { readonly firstMs: number; readonly lastMs: number }>();
  #nextTryMs = 0;

  constructor(node: ControlNode, parts: { readonly raft: RaftNode; readonly clock: Clock }, logger: Logger) {
    this.#parts = parts;
    this.#logger = logger;
    node.serve('disk.report', async (report) => {
      this.#take(report, node.nodeId);
      return {};
    });
  }

  /** Returns the reason why no write can succeed any more, or null. */
  errorIfQuorumLostFiles(): EvenkeelError | null {
    if (this.#canCommit()) return null;
    const lost = [...this.#troubled(hasLostFiles).keys()].sort().join(', ');
    return new EvenkeelError(
      'disk_failed',
      `too few members can store a write, because the files of ${lost} are gone or replaced. Stop no node: run \`evenkeel backup FILE\` now, and restore that`,
    );
  }

  /** Returns the reason why writes that can wait are refused now, or null. */
  errorIfQuorumLacksSpace(): EvenkeelError | null {
    const full = this.#troubled(({ nearlyFull }) => nearlyFull);
    if (full.size === 0) return null;
    const { id: self, configuration, progress } = this.#parts.raft.status();
    const hasSpace = (id: string): boolean => !full.has(id) && (id === self || progress[id]?.active === true);
    if (isQuorum(configuration, hasSpace)) return null;
    const disks = Array.from(full.values(), ({ member, disk }) => {
      const { freeBytes, reserveBytes } = disk;
      return `${member} has ${bytesText(freeBytes ?? 0)} free, and its reserve is ${bytesText(reserveBytes)}`;
    });
    return new EvenkeelError(
      'no_space',
      `too few members have free disk space: ${disks.join('; ')}. Free some space on these disks, or enlarge them`,
    );
  }

  #take(report: DiskReport, self: string): void {
    const nowMs = this.#parts.clock.now();
    const { member } = report;
    const firstMs = this.#troubled(() => true).get(member)?.firstMs ?? nowMs;
    this.#reports.set(member, { ...report, firstMs, lastMs: nowMs });
    if (member === self && nowMs - firstMs >= PATIENCE_MS) this.#handOver(nowMs);
  }

  #handOver(nowMs: number): void {
    const troubled = this.#troubled(() => true);
    const better = successors(this.#parts.raft).filter((member) => !troubled.has(member));
    // Members without files cannot vote. If the others are not a quorum, a hand-over would leave no leader to
    // serve a backup.
    if (better.length === 0 || !this.#canCommit() || nowMs < this.#nextTryMs) return;
    this.#nextTryMs = nowMs + RETRY_MS;
    unawaited(handOver(this.#parts, this.#logger, better));
  }

  /** Whether the members that still have their files are a quorum. */
  #canCommit(): boolean {
    if (this.#reports.size === 0) return true;
    const lost = this.#troubled(hasLostFiles);
    return lost.size === 0 || isQuorum(this.#parts.raft.status().configuration, (id) => !lost.has(id));
  }

  /** Returns the current reports of the members whose disks have this trouble. */
  #troubled(has: (disk: DiskStatus) => boolean) {
    const sinceMs = this.#parts.clock.now() - REPORT_MS;
    return new Map([...this.#reports].filter(([, { lastMs, disk }]) => lastMs > sinceMs && has(disk)));
  }
}
