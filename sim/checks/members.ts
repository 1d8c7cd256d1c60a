import { decodeConfiguration, type Configuration, type Entry } from '../../raft/index.ts';
import type { ShadowLog } from './shadow-log.ts';

type Voters = Pick<Configuration, 'voters' | 'outgoing'>;

/** The voters of a configuration, and the index of its entry or of the snapshot that has it. */
interface Placed extends Voters {
  readonly index: number;
}

/** What these checks need to know of a member's disks. */
interface Disks {
  /** The durable log of the member, and those of disks that it has lost. */
  logsOf(id: string): readonly ShadowLog[];
  termOf(id: string): number;
}

/**
 * Follows the configurations of a group and checks each change (thesis, chapter 4). It counts quorums by itself, so
 * that it does not share a fault of `raft/core/quorum.ts`. Throws at the first breach.
 */
export class MemberChecks {
  readonly #disks: Disks;
  readonly #founders: Placed;
  /** The committed configurations, ascending by index. */
  readonly #committed: Placed[] = [];
  /** Every configuration that a leader has appended, by index and voters. */
  readonly #proposed = new Map<string, Placed>();
  /** By member: the configuration that it acts on. */
  readonly #inForce = new Map<string, Placed>();
  /** `member term` → the highest commit index in its heartbeats. */
  readonly #announced = new Map<string, number>();

  constructor(founders: readonly string[], disks: Disks) {
    this.#founders = { index: 0, voters: founders, outgoing: [] };
    this.#disks = disks;
  }

  /**
   * Notes that a member acts on this configuration from now on. The first member to name an uncommitted
   * configuration is the leader that proposed it, and its change is checked.
   */
  configured(id: string, next: Placed, isCommitted: boolean): void {
    const key = `${next.index} ${textOf(next)}`;
    if (!isCommitted && !this.#proposed.has(key)) {
      this.#proposed.set(key, next);
      this.#checkChange(id, this.#inForceAt(id), next);
    }
    this.#inForce.set(id, next);
  }

  heartbeat(id: string, { term, commit }: { readonly term: number; readonly commit: number }): void {
    const key = `${id} ${term}`;
    this.#announced.set(key, Math.max(commit, this.#announced.get(key) ?? 0));
  }

  elected(id: string, term: number, votes: readonly string[]): void {
    const voters = this.#inForceAt(id);
    if (hasQuorum(voters, (voter) => votes.includes(voter))) return;
    const given = votes.join(', ') || 'nobody';
    throw unsafe(`${id} leads term ${term} by the votes of ${given}, not a quorum of ${textOf(voters)}`);
  }

  /**
   * Called when the first member applies an entry. Checks that a quorum has it on disk. Its leader may have
   * counted by any configuration from this entry on.
   */
  committed(id: string, { index, term, kind, data }: Entry): void {
    if (kind === 'config') this.#committed.push({ ...decodeConfiguration(data), index });
    const holds = (voter: string): boolean => this.#disks.logsOf(voter).some((log) => log.holds(index, term));
    const voters = this.#committedAt(index);
    if (hasQuorum(voters, holds)) return;
    if ([...this.#proposed.values()].some((later) => later.index > index && hasQuorum(later, holds))) return;
    throw unsafe(`${id} applies (${index}, t${term}), which is not durable on a quorum of ${textOf(voters)}`);
  }

  /** A member with no later configuration in its log must act on the committed one (hazard 27). */
  applied(id: string, index: number): void {
    const own = this.#inForceAt(id);
    // A member that joins knows no voters until its log names them.
    if (own.index > index || own.voters.length === 0) return;
    const actsOn = textOf(own);
    const committed = textOf(this.#committedAt(index));
    if (actsOn !== committed) throw unsafe(`${id} counts ${actsOn} at ${index}, but ${committed} vote there`);
  }

  #checkChange(id: string, before: Placed, next: Placed): void {
    if (textOf(before) === textOf(next)) return;
    const term = this.#disks.termOf(id);
    const change = `${id} changes the voters from ${textOf(before)} to ${textOf(next)}`;
    const logs = (voter: string): readonly ShadowLog[] => this.#disks.logsOf(voter);
    const isCurrent = ({ lastTerm, lastIndex }: ShadowLog): boolean =>
      lastTerm > term || (lastTerm === term && lastIndex >= before.index);
    // Every leader leaves a joint configuration for the same one, so that step may come before its no-op commits.
    if (before.outgoing.length === 0 && !hasQuorum(before, (voter) => logs(voter).some(isCurrent)))
      throw unsafe(`${change} before a quorum has the last change and an entry of term ${term}`);
    const added = next.voters.filter((voter) => !before.voters.includes(voter));
    const dropped = before.voters.filter((voter) => !next.voters.includes(voter));
    if (next.outgoing.length === 0 && added.length + dropped.length > 1)
      throw unsafe(`${change} without a joint configuration`);
    const commit = this.#announced.get(`${id} ${term}`) ?? 0;
    const behind = added.find((voter) => logs(voter).every(({ lastIndex }) => lastIndex < commit));
    if (behind !== undefined) throw unsafe(`${change}, though ${behind} lacks the committed entry ${commit}`);
  }

  #inForceAt(id: string): Placed {
    return this.#inForce.get(id) ?? this.#founders;
  }

  #committedAt(index: number): Placed {
    return this.#committed.findLast((placed) => placed.index <= index) ?? this.#founders;
  }
}

/** Whether `counts` is true for a majority of the voters, and of the outgoing voters if there are any. */
export function hasQuorum({ voters, outgoing }: Voters, counts: (id: string) => boolean): boolean {
  const isMajority = (ids: readonly string[]): boolean => 2 * ids.filter(counts).length > ids.length;
  return isMajority(voters) && (outgoing.length === 0 || isMajority(outgoing));
}

function textOf({ voters, outgoing }: Voters): string {
  return outgoing.length === 0
    ? `[${voters.join(' ')}]`
    : `[${voters.join(' ')}] and [${outgoing.join(' ')}]`;
}

function unsafe(message: string): Error {
  return new Error(`unsafe: ${message}`);
}
