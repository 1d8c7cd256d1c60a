import type { Clock } from '../../platform/clock.ts';
import type { Configuration, MemberId, Message } from '../../../raft/index.ts';
import { EvenkeelError } from '../../errors.ts';
import { ownValue } from '../../platform/encoding/own-value.ts';
import type { Applicant } from '../../node/index.ts';
import type { HelloFrame, PeerIdentity, Roster } from './codec.ts';

/** An applicant that has not tried to connect for this long has gone, ms. It tries every second. */
const APPLICANT_EXPIRES_MS = 10_000;
/**
 * For this long after an applicant was let in, a retry of that membership change is recognised as one, in ms.
 */
const NEWCOMER_EXPIRES_MS = 60_000;
const MAX_APPLICANTS = 64;
const MAX_DIRECTORIES = 1_024;

/** Messages by which a member counts towards a quorum. */
const COUNTED: ReadonlySet<Message['type']> = new Set([
  'preVoteReply',
  'voteReply',
  'appendReply',
  'heartbeatReply',
]);

/**
 * Decides who may connect to this member, and remembers who waits to be let in.
 *
 * A member is its id and its data directory. This member's log may be behind, or end with a change that never
 * commits. So it also takes the newest committed configuration, the roster, from everyone who connects: one that
 * was down while all others were replaced still lets the new leader in.
 */
export class Admission {
  readonly #self: PeerIdentity;
  readonly #clock: Clock;
  /** From `--members`. Used until a configuration is known. */
  readonly #initial: ReadonlyMap<MemberId, string>;
  /** The newest configuration in this member's log, committed or not. */
  #own: Configuration | null = null;
  #ownIndex = 0;
  #roster: Roster | null = null;
  /** The roster with which this member formed or joined its group; `null` before that. */
  #joined: Roster | null = null;
  readonly #applicants = new Map<MemberId, Applicant & { readonly heardAtMs: number }>();
  /** For each data directory, the newest start that this member has heard of. */
  readonly #boots = new Map<string, { readonly count: number; readonly id: string }>();
  /** For each removed member, the data directory that it had when this member saw its removal. */
  readonly #removedWith = new Map<MemberId, string>();

  constructor(self: PeerIdentity, initial: ReadonlyMap<MemberId, string>, clock: Clock) {
    this.#self = self;
    this.#initial = initial;
    this.#clock = clock;
  }

  get roster(): Roster | null {
    return this.#roster;
  }

  /** The addresses of the members to connect to. */
  get addresses(): ReadonlyMap<MemberId, string> {
    const { members } = this.#newest ?? { members: null };
    if (members === null) return this.#initial;
    return new Map(Object.entries(members).map(([id, { address }]) => [id, address]));
  }

  get #newest(): Configuration | null {
    const isNewer = this.#roster !== null && this.#roster.index > this.#ownIndex;
    return isNewer || this.#own === null ? (this.#roster?.configuration ?? null) : this.#own;
  }

  /**
   * Notes the configuration that let this member in. Older configurations are ignored from now on, because
   * they may name a directory that this member has lost. So are those of other groups.
   */
  joined(roster: Roster): void {
    this.#joined = roster;
    if (this.#roster === null || this.#isForeign(this.#roster) || this.#roster.index < roster.index)
      this.#roster = roster;
  }

  #isForeign(roster: Roster | null): boolean {
    return roster !== null && this.#joined !== null && roster.group !== this.#joined.group;
  }

  configure(configuration: Configuration, index: number, isCommitted: boolean): void {
    this.#own = configuration;
    this.#ownIndex = index;
    // A member that joins starts with a configuration without voters, which is not a roster. It has learned
    // the roster from others.
    if (isCommitted && configuration.voters.length > 0)
      this.learn({ group: this.#joined?.group ?? '', index, configuration });
  }

  /** Takes a roster that a peer has sent. Returns whether it is newer than the known one. */
  learn(roster: Roster | null): boolean {
    if (roster === null || this.#isForeign(roster)) return false;
    if (roster.index < Math.max(this.#joined?.index ?? 0, this.#roster?.index ?? 0)) return false;
    const isNews = roster.index > (this.#roster?.index ?? -1);
    for (const [id, { directory }] of Object.entries(this.#roster?.configuration.members ?? {})) {
      if (!roster.configuration.removed.includes(id)) continue;
      this.#removedWith.set(id, directory);
      this.#applicants.delete(id);
    }
    this.#roster = roster;
    return isNews;
  }

  /**
   * Why the group no longer counts this member with this data directory, by the committed configuration; `null` if it
   * does. Only for a member that has joined.
   */
  get exclusion(): EvenkeelError | null {
    const { memberId, directoryId } = this.#self;
    if (this.#own === null || this.#roster === null) return null;
    const { members, removed } = this.#roster.configuration;
    if (removed.includes(memberId)) return removal(memberId);
    const named = members[memberId]?.directory;
    if (named === undefined || named === directoryId) return null;
    return new EvenkeelError(
      'not_member',
      `${memberId} was replaced and now has data directory ${named}; the one here, ${directoryId}, is void: delete it`,
    );
  }

  /** Returns why the process with this identity and roster may not be a peer, or `null` if it may. */
  refusal(identity: PeerIdentity, roster: Roster | null): EvenkeelError | null {
    const { clusterId, memberId, directoryId } = identity;
    if (clusterId !== this.#self.clusterId) {
      return new EvenkeelError(
        'wrong_cluster',
        `${memberId} belongs to cluster ${clusterId}, this node to ${this.#self.clusterId}: check the addresses in --members`,
      );
    }
    if (this.#isForeign(roster)) {
      return new EvenkeelError(
        'wrong_cluster',
        `${memberId} belongs to another cluster with the id ${clusterId}: check the addresses of the members, and give ` +
          'each cluster its own --cluster-id',
      );
    }
    if (memberId === this.#self.memberId) {
      return new EvenkeelError(
        'refused',
        `another node also runs as ${memberId}: give each node its own --node-id`,
      );
    }
    if (!this.isMember(memberId, directoryId)) return this.#strangerRefusal(identity, roster);
    return this.#oldDirectoryRefusal(identity);
  }

  /**
   * Whether this member's own log or the roster names the member with this directory. Before either is known,
   * everyone in `--members` counts.
   */
  isMember(id: MemberId, directory: string): boolean {
    const own = this.#own;
    const agreed = this.#roster?.configuration ?? null;
    if (own === null && agreed === null) return this.#initial.has(id);
    return own?.members[id]?.directory === directory || agreed?.members[id]?.directory === directory;
  }

  /** Whether this member's own log or the roster lists the member as removed. */
  isRemoved(id: MemberId): boolean {
    return [this.#own, this.#roster?.configuration].some((known) => known?.removed.includes(id) === true);
  }

  #strangerRefusal({ memberId, directoryId }: PeerIdentity, told: Roster | null): EvenkeelError {
    const newest = this.#newest;
    if (newest === null)
      return new EvenkeelError('not_member', `this node does not know ${memberId}, and has no group yet`);
    // A removed member exits when it hears of its removal. So a node that knows of the removal and still asks
    // has a new directory, and is an applicant.
    const isBack =
      told?.configuration.removed.includes(memberId) === true &&
      this.#removedWith.get(memberId) !== directoryId;
    if (newest.removed.includes(memberId) && !isBack) return removal(memberId);
    const named = ownValue(newest.members, memberId);
    const text =
      named === undefined
        ? `the group has no member ${memberId}: run \`evenkeel member add ${memberId}\``
        : `${memberId} must have data directory ${named.directory}, but has ${directoryId}: give it its own ` +
          `directory, or run \`evenkeel member replace ${memberId}\` if that is lost`;
    return new EvenkeelError('not_member', text);
  }

  /**
   * Refuses a data directory that was started less often than this member remembers. Such a directory is an
   * older copy, which has forgotten votes and acknowledgements (hazard 33).
   */
  #oldDirectoryRefusal({ memberId, directoryId, bootCount, bootId }: PeerIdentity): EvenkeelError | null {
    const known = this.#boots.get(directoryId);
    if (
      known !== undefined &&
      (bootCount < known.count || (bootCount === known.count && bootId !== known.id))
    ) {
      return new EvenkeelError(
        'old_directory',
        `the data directory of ${memberId} is an older copy: this is its start ${bootCount}, and ${known.count} were ` +
          `seen. Start ${memberId} with an empty directory and run \`evenkeel member replace ${memberId}\``,
      );
    }
    this.#boots.delete(directoryId);
    this.#boots.set(directoryId, { count: bootCount, id: bootId });
    if (this.#boots.size > MAX_DIRECTORIES) this.#boots.delete([...this.#boots.keys()][0] ?? '');
    return null;
  }

  /** Remembers a member that was refused because the group does not know its directory. */
  note({ memberId, directoryId, address }: HelloFrame): void {
    const now = this.#clock.now();
    const before = this.#applicants.get(memberId);
    const sinceMs = before?.directory === directoryId ? before.sinceMs : now;
    this.#applicants.delete(memberId);
    this.#applicants.set(memberId, {
      id: memberId,
      directory: directoryId,
      address,
      sinceMs,
      heardAtMs: now,
    });
    if (this.#applicants.size > MAX_APPLICANTS)
      this.#applicants.delete([...this.#applicants.keys()][0] ?? '');
  }

  /** The nodes that have recently tried to connect and wait to be let in, sorted by id. */
  get applicants(): readonly Applicant[] {
    return this.#heardSince(this.#clock.now() - APPLICANT_EXPIRES_MS)
      .filter((applicant) => !this.#isLetIn(applicant))
      .map(({ id, directory, address, sinceMs }) => ({ id, directory, address, sinceMs }))
      .sort((a, b) => (a.id < b.id ? -1 : 1));
  }

  /** Former applicants that the group has let in a moment ago. They may not run as members yet. */
  get newcomers(): readonly MemberId[] {
    return this.#heardSince(this.#clock.now() - NEWCOMER_EXPIRES_MS)
      .filter((applicant) => this.#isLetIn(applicant))
      .map(({ id }) => id);
  }

  #heardSince(sinceMs: number): Applicant[] {
    return [...this.#applicants.values()].filter(({ heardAtMs }) => heardAtMs >= sinceMs);
  }

  #isLetIn({ id, directory }: Applicant): boolean {
    return this.#roster?.configuration.members[id]?.directory === directory;
  }

  /**
   * Filters a peer's messages. Votes and acknowledgements are dropped if this member's own log names another
   * data directory for that peer, because they must not count towards a quorum (hazard 30). Other messages
   * pass, so this member may still follow the peer.
   */
  counted({ memberId, directoryId }: PeerIdentity, messages: readonly Message[]): readonly Message[] {
    const named = this.#own?.members[memberId]?.directory;
    if (named === undefined || named === directoryId) return messages;
    return messages.filter(({ type }) => !COUNTED.has(type));
  }
}

function removal(id: MemberId): EvenkeelError {
  return new EvenkeelError(
    'member_removed',
    `${id} was removed from the group. To bring it back, start it with an empty data directory and run ` +
      `\`evenkeel member add ${id}\``,
  );
}
