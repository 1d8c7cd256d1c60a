import type { Configuration, ConfigurationChange } from '../../raft/index.ts';
import type { Command } from '../../src/command/index.ts';
import type { Disk } from '../../src/platform/disk/disk.ts';
import type { Net } from '../../src/platform/net/net.ts';
import type { AssignmentRow, StateView } from '../../src/state/index.ts';
import type { CopyChecks, RunningBroker } from '../checks/copies.ts';
import type { SimSettings } from '../scenario.ts';
import type { BrokerLine } from '../world/broker-net.ts';
import type { SimProcess } from '../world/world.ts';
import type { Tap } from './taps.ts';

/** What a simulated process gets at its start. */
export interface BootContext {
  readonly id: string;
  readonly members: readonly string[];
  /** The members that form the group. */
  readonly founders: readonly string[];
  readonly settings: SimSettings;
  /** The broker's cap on copies. */
  readonly maxShards: number | null;
  readonly process: SimProcess;
  readonly net: Net;
  readonly disk: Disk;
  readonly tap: Tap;
  readonly copyChecks: CopyChecks;
  /** The faults on the broker's connection to the nodes. */
  readonly line: BrokerLine;
  readonly replicationFactor: number;
  readonly minInSync: number;
  /** Called when the process stops itself. */
  onFatal(error: Error): void;
}

export type MemberVerb = 'add' | 'promote' | 'remove';

/** A running node as clients and the simulator see it. Every refusal is an `EvenkeelError`. */
export interface Member {
  /** Role, term and end of the log, for failure messages. */
  readonly description: string;
  readonly leads: boolean;
  readonly term: number;
  readonly appliedIndex: number;
  readonly stateHash: string;
  /** The newest configuration in the member's log. */
  readonly configuration: Configuration;
  /** Does what `evenkeel member` does. */
  changeMember(action: MemberVerb, id: string): Promise<void>;
  /** Promotes and demotes several members at once, which only `raft/` offers. */
  changeVoters(changes: readonly ConfigurationChange[]): Promise<void>;
  /** Creates these registers unless they exist. */
  prepare(keys: readonly string[], deadlineMs: number): Promise<void>;
  openSession(deadlineMs: number): Promise<number>;
  write(request: WriteRequest, deadlineMs: number): Promise<void>;
  read(key: string, deadlineMs: number): Promise<RegisterValue>;
  transferLeadership(to: string): Promise<void>;
  snapshotNow(): Promise<void>;
  /** Throws if the node exceeds a limit of what it may keep in memory. */
  checkBounds(): void;
  /** The member's view of the shards, or `null` if consensus runs alone. */
  readonly placement: PlacementView | null;
}

export type OperatorCommand = Extract<
  Command,
  { type: 'setMode' | 'overrideBroker' | 'setPause' | 'unparkShard' }
>;

/** Where the shards are, by the state that one node has applied. It knows shards by their ids. */
export interface PlacementView {
  /** A node as the newest configuration has it. */
  memberOf(id: string): { readonly directory: string; readonly voter: boolean } | undefined;
  /** Takes back a node that waits with an empty disk. */
  replaceMember(id: string, deadlineMs: number): Promise<void>;
  readonly state: StateView;
  readonly clusterTimeMs: number;
  readonly metricsText: () => Promise<string>;
  /** The address at which the shard's leader serves clients. `null`: no leader is known. */
  addressOf(shard: string): string | null;
  /** Whether all brokers are live and every shard that this one has in sync is in sync elsewhere too. */
  isSpare(broker: string): boolean;
  setDrain(broker: string, drain: boolean, deadlineMs: number): Promise<void>;
  operate(change: OperatorCommand, deadlineMs: number): Promise<void>;
  /** The row of every shard. */
  readonly shards: readonly AssignmentRow[];
  /** Brokers and shards that are not at rest, for failure messages. */
  readonly troubles: readonly string[];
  /** The shards that the broker leads. */
  ledBy(broker: string): string[];
  setPolicy(changes: Readonly<Record<string, number>> | null, deadlineMs: number): Promise<void>;
  cancelMoves(deadlineMs: number): Promise<void>;
  rebalance(deadlineMs: number): Promise<void>;
  handOver(shard: string, to: string, deadlineMs: number): Promise<void>;
  /** Exports the cluster and imports it over itself, with all times shifted by `byMs`. */
  reimport(byMs: number, deadlineMs: number): Promise<void>;
  /** Returns a backup file. */
  backup(deadlineMs: number): Promise<Buffer>;
  rename(action: RenameRequest, deadlineMs: number): Promise<void>;
  evict(broker: string, force: boolean, deadlineMs: number): Promise<void>;
  readmitAll(deadlineMs: number): Promise<void>;
  /** The names of the shards without a copy in sync although all brokers are live. */
  lost(): string[];
  /** Abandons a lost shard, which starts again without records. */
  abandon(shard: string, deadlineMs: number): Promise<void>;
  /**
   * Describes what still differs from a balanced cluster with all copies in sync. Returns `null` if nothing
   * does.
   */
  unbalanced(): string | null;
}

/** The code that runs on the hosts: whole nodes and brokers, or consensus alone. */
export interface SimTarget {
  member(context: BootContext): Promise<Member>;
  /** How to run brokers, or `null` if consensus runs alone. */
  readonly broker: {
    boot(context: BootContext): Promise<RunningBroker>;
    /** The records on the disk of a stopped broker, by shard. */
    stored(context: BootContext): Promise<ReadonlyMap<string, readonly string[]>>;
  } | null;
}

export interface WriteRequest {
  readonly session: number;
  readonly n: number;
  readonly key: string;
  readonly value: string;
  /** The write is refused with `conflict` if the register has another revision. `null`: no condition. */
  readonly expectedRevision: number | null;
}

export interface RegisterValue {
  readonly value: string | null;
  readonly revision: number;
}

/** Renames a resource, or swaps two names. With `creates`, a new resource takes the old name. */
export interface RenameRequest {
  readonly name: string;
  readonly other: string;
  readonly creates: boolean;
}
