// What a run asks of Kafka. `tools/admin.ts` does it through Kafka's tools, and `direct/admin.ts` over Kafka's protocol.
import type { LogDirs } from '../input/log-dirs.ts';
import type { Topic } from '../model.ts';
import type { Move } from '../steps.ts';
import type { CallFailure } from './call-failure.ts';
import type { Cluster, Reassignment } from './polls/cluster.ts';
import type { Entity } from './throttle/settings.ts';

/** What Kafka has said to the start of some moves. */
export interface Executed {
  /** Whether it has accepted all moves. */
  readonly isTaken: boolean;
  /** The partitions that it has refused, each with the cordoned broker. It has started the others. */
  readonly cordoned: ReadonlyMap<string, number>;
}

/** A change of one setting. */
export interface Edit {
  /** The new value, or `null` to delete the setting. */
  readonly value: string | null;
  /** The value that the last poll has shown, from which the new one was worked out. */
  readonly seen: string | null | undefined;
}

/** Narrows a reading of the log directories. */
export interface LogDirFilter {
  readonly topics?: readonly string[];
  readonly brokers?: readonly number[];
}

/** Calls that change many settings at once, and overwrite those of others. They are worth it only where calls are slow. */
export interface Shortcuts {
  /** Like `Admin.execute`, and first replaces the throttle settings of the topics and brokers of all moves in flight. */
  executeThrottled(moves: readonly Move[], isAdditional: boolean, throttleBytes: number): Promise<Executed>;
  /** Unless a reassignment is in flight, deletes the throttles of **every** broker, and of the topics of the moves. */
  clearThrottles(moves: readonly Omit<Move, 'from'>[]): Promise<void>;
}

/** Each call throws `CallFailure` if it fails, or the reason of the run's signal once that is aborted. */
export interface Admin {
  /** Whether a call takes milliseconds, and not seconds. */
  readonly isFast: boolean;
  /** Whether `logDirs` can show the free space. */
  readonly showsFreeSpace: boolean;
  readonly shortcuts: Shortcuts | null;
  /** What messages call these calls. */
  readonly names: Readonly<Record<'topics' | 'execute' | 'cancel' | 'alter' | 'elect', string>>;

  /** Describes the wanted topics, or all topics by default. The result may include topics that were not asked for. */
  topics(wanted?: readonly string[]): Promise<Map<string, Topic>>;
  /** Reads the live brokers, with their throttle rates and cordons. One that is not `needed` may count as down if it does not answer. */
  brokers(needed: ReadonlySet<number>): Promise<Pick<Cluster, 'brokers' | 'defaults' | 'cordoned'>>;
  reassignments(): Promise<Map<string, Reassignment>>;
  /**
   * Returns what the brokers have on their disks, or `null` if Kafka's tool for that is missing. A failure is returned and not thrown, since a
   * run can go on without sizes.
   */
  logDirs(only: LogDirFilter): Promise<LogDirs | CallFailure | null>;

  /**
   * Starts the moves.
   * @param isAdditional Whether another reassignment may be in flight.
   */
  execute(moves: readonly Move[], isAdditional: boolean): Promise<Executed>;
  cancel(moves: readonly Move[]): Promise<void>;
  /** Elects the preferred leaders, and returns what Kafka has said. */
  elect(moves: readonly Move[]): Promise<string>;
  /** @param edits The changes, by the name of their setting. */
  alter(entity: Entity, edits: ReadonlyMap<string, Edit>): Promise<void>;
}

/** Returns the broker for which Kafka's message refuses a target because of a cordon. Its error code has other causes too. */
export function cordonedIn(message: string): number | undefined {
  const [, broker] = /includes broker (\d+), but all its log directories are cordoned/.exec(message) ?? [];
  return broker === undefined ? undefined : Number(broker);
}
