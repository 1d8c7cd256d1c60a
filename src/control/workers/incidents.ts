// The incidents that the judge remembers about the failures of workers. Times are cluster time, ms.
import type { Retrial, Suspicion } from '../../../placement/model/index.ts';
import type { ServiceRelease } from '../../../placement/service/index.ts';
import type { CommandOf } from '../../command/index.ts';
import type { BrokerRow } from '../../state/index.ts';

interface Kinds {
  /** How many workers of a resource have crashed. */
  crashes: { resource: string; count: number };
  /** A parked shard explains the crash of this worker's process, so the process's successor is not damped. */
  excuse: { worker: string; incarnation: number; atMs: number };
  /**
   * A worker with another id has replaced the crashed `worker`. If that worker is heard after `heardAtMs`, it
   * had not crashed after all.
   */
  replacement: { worker: string; heardAtMs: number; atMs: number };
  /** A shard has kept failing on this worker, and has failed on no other worker. */
  failure: { worker: string; resource: string; atMs: number };
  /** A shard is not served, and its activation has taken `tookMs`. */
  activation: { shard: string; tookMs: number };
  /** A failing shard is moved away from `worker`, to find out whether the shard or the worker is at fault. */
  experiment: { shard: string; worker: BrokerRow; activationMs: number; worksSinceMs: number };
  /** A worker's process is suspected of being unable to load a resource's keys, and others have done better since `sinceMs`. */
  outdone: { id: string; sinceMs: number };
  /** A trial that no worker can end by a report, for the given reason. */
  idleTrial: { trial: string; reason: string; sinceMs: number };
  /**
   * The rollout of a release is halted. After an election, a rollout may be halted without evidence until
   * `countedAtMs`.
   */
  halt: ServiceRelease & { countedAtMs: number };
  /** A halted release has had its present shard, or waited for one, since `sinceMs`. `first` is the shard on which it halted. */
  retrial: Retrial & { first: string | undefined; sinceMs: number };
}

export type Incident = { [K in keyof Kinds]: Readonly<{ kind: K } & Kinds[K]> }[keyof Kinds];
export type IncidentOf<K extends keyof Kinds> = Extract<Incident, { kind: K }>;

/** The crashes that a shard has been in. */
export interface Suspect extends Suspicion {
  readonly shard: string;
  /**
   * The number of crashes that the shard's resource had had at the shard's last crash. It shows how many
   * later crashes the shard missed.
   */
  readonly serial: number;
  /** How long the shard was parked before these crashes, if it was. */
  readonly parkedMs: number | undefined;
}

export interface Memory {
  readonly incidents: readonly Incident[];
  /**
   * The suspects by shard key, the least recent first. They are not in `incidents`, because that list is
   * copied at each crash, and a lost zone makes too many suspects for that.
   */
  readonly suspects: ReadonlyMap<string, Suspect>;
}

export type Verdict = CommandOf<'judgeWorker' | 'setMode' | 'parkShard' | 'unparkShard'>;

/**
 * The result of one rule: the commands that it proposes, and the incidents of its own kinds that are to be
 * remembered.
 */
export interface Ruling {
  readonly commands: readonly Verdict[];
  readonly incidents: readonly Incident[];
  /** The suspects to add or update. `cleared` has the shards that are no longer suspects. */
  readonly suspected?: readonly Suspect[];
  readonly cleared?: readonly string[];
}

export function ofKind<K extends keyof Kinds>(incidents: readonly Incident[], kind: K): IncidentOf<K>[] {
  return incidents.filter((each): each is IncidentOf<K> => each.kind === kind);
}
