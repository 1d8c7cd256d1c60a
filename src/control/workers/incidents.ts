// What the judge remembers of the failures of workers. Times are cluster time, ms.
import type { Suspicion } from '../../../placement/model/index.ts';
import type { ServiceRelease } from '../../../placement/service/index.ts';
import type { CommandOf } from '../../command/index.ts';
import type { BrokerRow } from '../../state/index.ts';

interface Kinds {
  /** How many workers of a resource have crashed. */
  crashes: { resource: string; count: number };
  /** A parked shard explains the crash of this process, so its successor is not damped. */
  excuse: { worker: string; incarnation: number; atMs: number };
  /** A worker of another id has taken the place of a crashed one. `heardAtMs` tells whether that one has spoken since. */
  replacement: { worker: string; heardAtMs: number; atMs: number };
  /** A shard has kept failing on a worker, and nowhere else. */
  failure: { worker: string; resource: string; atMs: number };
  /** A shard is not served, and its activation has taken this long. */
  activation: { shard: string; tookMs: number };
  /** A failing shard moves away from a worker, to tell whose fault it is. */
  experiment: { shard: string; worker: BrokerRow; activationMs: number; worksSinceMs: number };
  /** A trial that no worker can end. */
  idleTrial: { trial: string; reason: string; sinceMs: number };
  /** A rollout is halted. After an election, one may be halted until `countedAtMs` without evidence. */
  halt: ServiceRelease & { countedAtMs: number };
}

export type Incident = { [K in keyof Kinds]: Readonly<{ kind: K } & Kinds[K]> }[keyof Kinds];
export type IncidentOf<K extends keyof Kinds> = Extract<Incident, { kind: K }>;

/** The crashes that a shard has been in. */
export interface Suspect extends Suspicion {
  readonly shard: string;
  /** The count of its resource's crashes at its own last one. */
  readonly serial: number;
  /** How long it was parked before them. */
  readonly parkedMs: number | undefined;
}

export interface Memory {
  readonly incidents: readonly Incident[];
  /** By shard, the least recent first. A lost zone makes too many to copy them at each crash, so they are not in the list. */
  readonly suspects: ReadonlyMap<string, Suspect>;
}

export type Verdict = CommandOf<'judgeWorker' | 'setMode' | 'parkShard' | 'unparkShard'>;

/** What a rule proposes, and the incidents of its kinds that are to be remembered. */
export interface Ruling {
  readonly commands: readonly Verdict[];
  readonly incidents: readonly Incident[];
  /** Changes of the suspects. */
  readonly suspected?: readonly Suspect[];
  readonly cleared?: readonly string[];
}

export function ofKind<K extends keyof Kinds>(incidents: readonly Incident[], kind: K): IncidentOf<K>[] {
  return incidents.filter((each): each is IncidentOf<K> => each.kind === kind);
}
