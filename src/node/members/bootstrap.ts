import { join } from 'node:path';
import * as z from 'zod';
import { NO_MEMBERS, newGroup, type Configuration, type MemberRecord } from '../../../raft/index.ts';
import type { Clock } from '../../platform/clock.ts';
import type { Disk } from '../../platform/disk/disk.ts';
import { messageOf } from '../../platform/thrown.ts';
import { EvenkeelError, newerFormat } from '../../errors.ts';
import type { Applicant, BootstrapAnswer, KnownGroup } from '../services.ts';

/** Pause between two rounds of questions to the other members, ms. */
const ASK_EVERY_MS = 200;
const ASK_TIMEOUT_MS = 1_000;

const memberSchema = z.strictObject({ id: z.string(), address: z.string(), directoryId: z.string() });
const groupSchema = z.strictObject({
  version: z.literal(1),
  /** The group's random id, which is the directory id of its first founder. All founders know it. */
  id: z.string(),
  /** The index of the entry whose configuration let this member in, or 0 if the member is a founder. */
  joinedAt: z.int().min(0),
  /** The members at the time when this one formed or joined the group. Later changes are in the log. */
  members: z.array(memberSchema).min(1),
  /** Present only while `evenkeel recover` rewrites the directory. */
  isRecovering: z.literal(true).optional(),
});
type Group = z.infer<typeof groupSchema>;

const ids = z.array(z.string());
const recordSchema = z.strictObject({ directory: z.string(), address: z.string(), promote: z.boolean() });
const rosterSchema = z.strictObject({
  group: z.string(),
  index: z.int(),
  configuration: z.strictObject({
    voters: ids,
    outgoing: ids,
    learners: ids,
    learnersNext: ids,
    removed: ids,
    members: z.record(z.string(), recordSchema),
  }),
});

const answerSchema = z.strictObject({ directoryId: z.string(), roster: rosterSchema.nullable() });

export interface BootstrapOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly directory: string;
  readonly memberId: string;
  readonly directoryId: string;
  readonly hasState: boolean;
  readonly initialClusterState: 'new' | 'existing';
  /** The members from `--members`. Only the first boot uses them. */
  readonly members: readonly { readonly id: string; readonly address: string }[];
  /** Calls `node.bootstrap` on another member. */
  ask(member: string, deadlineMs: number): Promise<unknown>;
  /** Serves `node.bootstrap` to the others. */
  serve(answer: () => Promise<BootstrapAnswer>): void;
  /** Returns the newest committed configuration, which members tell each other when they connect. */
  readonly roster: () => KnownGroup | null;
  /** Calls the listener when a peer has told a newer roster. Returns a function that ends this. */
  readonly onRoster: (listener: () => void) => () => void;
  /** Returns the other processes that are waiting to be let into the group. */
  readonly applicants: () => readonly Applicant[];
  /** Called with each new reason to wait. */
  onWaiting(reason: string): void;
}

/**
 * Reads this member's group from its data directory, forms a new one, or waits until an existing group names this
 * member with this directory.
 *
 * A new group needs an answer from every member of `--members` that it has no group yet. If there is a group, this member
 * is new to it or has lost its data. It may have voted and acknowledged entries before, so it takes part again only once
 * the others have agreed on its new directory.
 *
 * @returns the configuration to start with, and the group as it was when this member formed or joined it
 * @throws EvenkeelError `corrupt`, with the directory to restore
 */
export async function findGroup(
  options: BootstrapOptions,
): Promise<{ readonly configuration: Configuration; readonly roster: KnownGroup }> {
  const { directoryId } = options;
  const path = join(options.directory, 'group.json');
  let group = await readGroup(options.disk, path);
  if (group === null && options.hasState) {
    throw new EvenkeelError(
      'corrupt',
      `${path} is missing, but the directory has a log: move the directory aside, start this node with an empty one ` +
        `and run \`evenkeel member replace ${options.memberId}\`. If \`evenkeel restore\` was interrupted here, empty the ` +
        'directory and run it again',
    );
  }
  if (group?.isRecovering === true)
    throw new EvenkeelError(
      'corrupt',
      `\`evenkeel recover\` was interrupted in ${options.directory}: run it again`,
    );
  // The service is offered first, since the others may ask before this member has a group.
  options.serve(async () => answerSchema.parse({ directoryId, roster: options.roster() }));
  if (group === null) {
    const found = await new Search(options).run();
    await options.disk.replaceFile(path, Buffer.from(`${JSON.stringify(found, null, 2)}\n`));
    group = found;
  }
  return startOf(group);
}

function startOf({ id, joinedAt, members }: Group): { configuration: Configuration; roster: KnownGroup } {
  const records = members.map(({ id: member, address, directoryId }): [string, MemberRecord] => {
    return [member, { address, directory: directoryId, promote: true }];
  });
  const founded = newGroup(Object.fromEntries(records));
  const configuration = joinedAt === 0 ? founded : { ...NO_MEMBERS, members: founded.members };
  return { configuration, roster: { group: id, index: joinedAt, configuration: founded } };
}

/** Returns the group that a member's `group.json` describes; null if there is no such file. */
export async function readGroup(disk: Disk, path: string): Promise<Group | null> {
  const bytes = await disk.readFile(path);
  if (bytes === null) return null;
  let json: unknown;
  try {
    json = JSON.parse(Buffer.from(bytes).toString('utf8'));
  } catch {
    throw new EvenkeelError(
      'corrupt',
      `${path} is not valid JSON: copy the file from another member's directory`,
    );
  }
  const { version = 1 } = z.looseObject({ version: z.int() }).safeParse(json).data ?? {};
  if (version > 1) throw newerFormat(path, version, 1);
  const parsed = groupSchema.safeParse(json);
  if (!parsed.success) {
    throw new EvenkeelError('corrupt', `${path} does not describe a group: ${z.prettifyError(parsed.error)}`);
  }
  return parsed.data;
}

/** The search of a member with an empty data directory for its group. */
class Search {
  readonly #options: BootstrapOptions;
  /** The directory id of each member that has answered that it has no group. */
  readonly #directories = new Map<string, string>();
  /** The members that did not answer when they were last asked. */
  readonly #silent = new Set<string>();
  readonly #told = new Set<string>();

  constructor(options: BootstrapOptions) {
    this.#options = options;
    this.#directories.set(options.memberId, options.directoryId);
  }

  async run(): Promise<Group> {
    for (;;) {
      const known = await this.#askAll();
      const found = known === null ? this.#formed() : this.#joined(known);
      if (found !== null) return found;
      await this.#pause();
    }
  }

  /** Resolves when it is time to ask again, or as soon as a change of the group names this member. */
  #pause(): Promise<void> {
    const { clock, memberId, directoryId, roster, onRoster } = this.#options;
    return new Promise((resolve) => {
      const end = (): void => {
        clock.clearTimeout(timer);
        unsubscribe();
        resolve();
      };
      const timer = clock.setTimeout(end, ASK_EVERY_MS);
      const unsubscribe = onRoster(() => {
        const { learners = [], members = {} } = roster()?.configuration ?? {};
        if (learners.includes(memberId) && members[memberId]?.directory === directoryId) end();
      });
    });
  }

  /** Asks every member for its directory and its group. Returns the newest group. */
  async #askAll(): Promise<KnownGroup | null> {
    const { members, memberId, roster } = this.#options;
    const known = roster()?.configuration.members ?? {};
    const others = new Set([...members.map(({ id }) => id), ...Object.keys(known)]);
    others.delete(memberId);
    const groups: KnownGroup[] = [];
    for (const id of others) {
      const answer = await this.#ask(id);
      this.#silent.delete(id);
      if (typeof answer === 'string') {
        this.#silent.add(id);
        this.#tellOf(id, answer);
      } else if (answer.roster === null) this.#directories.set(id, answer.directoryId);
      else {
        this.#directories.delete(id);
        groups.push(answer.roster);
      }
    }
    const told = roster();
    if (told !== null) groups.push(rosterSchema.parse(told));
    return groups.sort((a, b) => b.index - a.index)[0] ?? null;
  }

  /** Returns the group once it names this member with this directory. */
  #joined({ group, index, configuration }: KnownGroup): Group | null {
    const { memberId, directoryId } = this.#options;
    const { members } = configuration;
    if (members[memberId]?.directory !== directoryId) return this.#tell(this.#whyWaiting(configuration));
    const rows = Object.entries(members).map(([id, { address, directory }]) => {
      return { id, address, directoryId: directory };
    });
    // An index of 0 stands for the group as it was formed. Nobody leads it yet, so this member starts as a
    // voter.
    return { version: 1, id: group, joinedAt: index, members: rows };
  }

  #whyWaiting({ voters, members }: KnownGroup['configuration']): string {
    const { memberId, applicants } = this.#options;
    if (!Object.hasOwn(members, memberId))
      return `${memberId} is not a member yet: run \`evenkeel member add ${memberId}\``;
    const waiting = new Set([...this.#directories.keys(), ...applicants().map(({ id }) => id)]);
    const lost = voters.filter((id) => waiting.has(id));
    const silent = voters.filter((id) => this.#silent.has(id) && !waiting.has(id));
    const hasQuorumWithout = (count: number): boolean => 2 * (voters.length - count) > voters.length;
    const recover = 'make a new quorum with `evenkeel recover` (docs/guides/backup.md)';
    if (!hasQuorumWithout(lost.length)) {
      return (
        `${lost.join(' and ')} have lost their data directories. The group of ${voters.join(', ')} has no quorum ` +
        `without them: give one of the directories back, or ${recover}`
      );
    }
    const replace =
      `${memberId} has lost its data directory, so it must not vote: give the directory back, or run ` +
      `\`evenkeel member replace ${memberId}\``;
    if (hasQuorumWithout(lost.length + silent.length)) return replace;
    return `${replace}. That needs a quorum, and none answers: start ${silent.join(' and ')} first, or else ${recover}`;
  }

  /** Returns a new group once every member has answered that it has none. */
  #formed(): Group | null {
    const { members, initialClusterState } = this.#options;
    if (initialClusterState === 'existing') {
      return this.#tell(
        'no member that answers has a group; to form a new one, start all members with --initial-cluster-state new',
      );
    }
    if (members.some(({ id }) => !this.#directories.has(id))) return null;
    const rows = members
      .map(({ id, address }) => ({ id, address, directoryId: this.#directories.get(id) ?? '' }))
      .sort((a, b) => (a.id < b.id ? -1 : 1));
    return { version: 1, id: rows[0]?.directoryId ?? '', joinedAt: 0, members: rows };
  }

  /** @returns the answer, or the reason why there is none */
  async #ask(peer: string): Promise<BootstrapAnswer | string> {
    try {
      return answerSchema.parse(await this.#options.ask(peer, ASK_TIMEOUT_MS));
    } catch (error) {
      return messageOf(error);
    }
  }

  /**
   * Reports that a member does not answer, unless a group is known. Only forming a new group needs every
   * member.
   */
  #tellOf(id: string, reason: string): void {
    if (this.#options.roster() === null) this.#tell(`waiting for ${id}: ${reason}`);
  }

  #tell(reason: string): null {
    if (!this.#told.has(reason)) this.#options.onWaiting(reason);
    this.#told.add(reason);
    return null;
  }
}
