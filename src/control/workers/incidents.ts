// All that a Raft leader remembers of what went wrong with workers. Times are cluster time, ms.
import type { Suspicion } from '../../../placement/model/index.ts';
import type { ServiceRelease } from '../../../placement/service/index.ts';
import type { CommandOf } from '../../command/index.ts';
import type { BrokerRow } from '../../state/index.ts';

interface Kinds {
  /** The crashes that a shard has been in. `parkedMs`: how long it was parked before them. */
  crashes: Suspicion & { shard: string; parkedMs: number | undefined };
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

export type Verdict = CommandOf<'judgeWorker' | 'setMode' | 'parkShard' | 'unparkShard'>;

/** What a rule proposes, and the incidents of its kinds that are to be remembered. */
export interface Ruling {
  readonly commands: readonly Verdict[];
  readonly incidents: readonly Incident[];
}

export function ofKind<K extends keyof Kinds>(incidents: readonly Incident[], kind: K): IncidentOf<K>[] {
  return incidents.filter((each): each is IncidentOf<K> => each.kind === kind);
}
