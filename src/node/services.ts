import type { Configuration } from '../../raft/index.ts';
import type { VersionRange } from '../version.ts';
import type { BrokerServices } from './broker-services.ts';
import type { CpuStatus } from './cpu-watch.ts';
import type { DiskStatus } from './disk/watch.ts';
import type { NoParams, OperatorServices } from './operator-services.ts';
import type { Hold } from './version/hold.ts';

/** What an operator may do with one member. `by` is the principal, for the history. */
export type MemberChange = { readonly by?: string } & (
  | {
      readonly action: 'add';
      readonly id: string;
      /** The new member's peer address, or `null` for the address that the member gives itself. */
      readonly address: string | null;
      /** Whether the new member becomes a voter as soon as it has caught up. */
      readonly promote: boolean;
    }
  | { readonly action: 'promote' | 'remove' | 'replace'; readonly id: string }
  | { readonly action: 'update'; readonly id: string; readonly address: string }
);

export interface MemberChanged {
  readonly id: string;
  /** False if the group was like that already, as after a retry. */
  readonly changed: boolean;
  /** A warning about the new group, for people to read, or `null`. */
  readonly warning: string | null;
}

export interface DiskReport {
  readonly member: string;
  readonly disk: DiskStatus;
}

/** A process that tries to connect as a member, and that the group does not know with this data directory. */
export interface Applicant {
  readonly id: string;
  readonly directory: string;
  /** Where the applicant listens for the other members, `host:port`. */
  readonly address: string;
  /** When this node first heard from the applicant, on this node's monotonic clock. */
  readonly sinceMs: number;
}

/** The newest committed configuration that a member knows, and its place in the log. */
export interface KnownGroup {
  readonly group: string;
  readonly index: number;
  readonly configuration: Configuration;
}

export interface BootstrapAnswer {
  readonly directoryId: string;
  /** The newest group that the member knows, or `null` until it knows one. */
  readonly roster: KnownGroup | null;
}

export interface TransferParams {
  /** The member that is to lead, or `null` for the voter with the longest log. */
  readonly to: string | null;
  /** How long the transfer may take, counted from now, ms. */
  readonly deadlineMs: number;
}

export interface Transferred {
  readonly from: string;
  readonly to: string;
  /** The term of the new leader. */
  readonly term: number;
}

/** Every service of the Raft leader. Any member calls them with `ControlNode.askLeader`. */
export interface LeaderServices extends BrokerServices, OperatorServices {
  'raft.transfer': (params: TransferParams) => Promise<Transferred>;
  /** Changes the members of the group. `deadlineMs` counts from now. */
  'member.change': (params: MemberChange & { readonly deadlineMs: number }) => Promise<MemberChanged>;
  /** Called by a member while its disk is nearly full or slow. */
  'disk.report': (params: DiskReport) => Promise<Record<string, never>>;
}

/** What a member says about itself. */
export interface Statement {
  readonly release: string | null;
  readonly speaks: VersionRange;
  readonly hold: Hold;
}

export interface NodeStatus {
  readonly role: 'leader' | 'follower' | 'candidate' | 'learner';
  readonly term: number;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly stateHash: string;
  /**
   * The state hash at the last index that is a multiple of 1,000. It lets members be compared while they
   * apply entries.
   */
  readonly hashAt: { readonly index: number; readonly hash: string };
  readonly ready: boolean;
  /** The release that the member runs. */
  readonly version: string | null;
  /** Only the Raft leader gives this: the members whose logs stand still. */
  readonly standingStill?: readonly { readonly member: string; readonly forMs: number }[];
}

/**
 * Every service of any member. The others call them with `ControlNode.askMember`. Proposals are not among them: they are
 * bytes already, and `proposer.ts` passes them on as `command.propose`.
 */
export interface MemberServices {
  /**
   * Tells a member's directory and group. It is served before the member has a group, and so before it is a
   * `ControlNode`.
   */
  'node.bootstrap': (params: NoParams) => Promise<BootstrapAnswer>;
  'node.status': (params: NoParams) => Promise<NodeStatus>;
  /** The newest lines of the member's audit log with a sequence number above `after`. */
  'node.audit': (params: {
    readonly after: number;
    readonly limit: number;
  }) => Promise<{ readonly lines: readonly string[] }>;
  /** What is wrong with the member's TLS files. Only a member with TLS serves it. */
  'node.keys': (params: NoParams) => Promise<{ readonly problems: readonly string[] }>;
  /**
   * Returns the member's release and cluster versions. The member stores `hold` unless it knows a later one.
   */
  'node.version': (params: { readonly hold: Hold }) => Promise<Statement>;
  /** Begins a backup of the member's applied state. With `willConfirm`, it counts only after `backup.confirm`. */
  'backup.begin': (params: {
    readonly willConfirm?: boolean;
  }) => Promise<{ readonly backupId: number; readonly revision: number }>;
  /** Returns one chunk of a backup. `data` is base64. */
  'backup.read': (params: {
    readonly backupId: number;
    readonly chunk: number;
  }) => Promise<{ readonly data: string; readonly done: boolean }>;
  /** Confirms that the client has stored the backup. */
  'backup.confirm': (params: { readonly backupId: number }) => Promise<NoParams>;
  /** Returns the nodes in the member's `--members` that run another Raft group with the same cluster id. */
  'node.twins': (params: NoParams) => Promise<readonly { readonly id: string; readonly address: string }[]>;
  /** Returns the address at which clients reach the member, or `null` if it has none. */
  'node.address': (params: NoParams) => Promise<{ readonly address: string | null }>;
  'node.disk': (params: NoParams) => Promise<DiskStatus>;
  /** Returns whether the member lacks CPU. */
  'node.cpu': (params: NoParams) => Promise<CpuStatus>;
  /** Returns the settings that all members should share, by flag. */
  'node.settings': (
    params: NoParams,
  ) => Promise<{ readonly upForMs: number; readonly settings: Readonly<Record<string, string>> }>;
  /** Returns the time on each wall clock that the member knows, including its own, in ms since 1970. */
  'node.clock': (params: NoParams) => Promise<readonly (readonly [member: string, wallMs: number])[]>;
  /** Resolves once a snapshot of the member's applied state is on its disk. */
  'raft.snapshot': (params: NoParams) => Promise<{ readonly id: string; readonly index: number }>;
}

export interface Services extends LeaderServices, MemberServices {}

export type ParamsOf<K extends keyof Services> = Parameters<Services[K]>[0];
export type AnswerOf<K extends keyof Services> = Awaited<ReturnType<Services[K]>>;
