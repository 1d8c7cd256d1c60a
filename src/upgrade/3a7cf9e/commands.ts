import type {
  DecidedStep,
  Reason,
  Assignment,
  Broker,
  Policy,
  Resource,
} from '../../../placement/model/index.ts';
import type { BrokerRow, Decision } from '../../state/index.ts';

/** A row of the planner, with the conditions under which it is written. */
export interface OldStep extends DecidedStep {
  readonly step: Decision['step'];
  readonly reason: Reason;
  readonly resourceRevision: number;
  readonly rule: string;
  readonly detail: string;
}

/**
 * An assignment in an import of 0.0.0. It may have the planner's note `moved`, which never reached the state.
 */
export type OldAssignment = Assignment & { readonly moved?: unknown };

export interface OldImportPart {
  readonly importId: string;
  readonly part: number;
  readonly brokers: readonly Broker[];
  readonly resources: readonly Resource[];
  readonly assignments: readonly OldAssignment[];
}

interface FromBroker {
  readonly broker: string;
  readonly incarnation: number;
}

interface OnResource extends Pick<Resource, 'kind' | 'name'> {
  readonly expectedRevision: number | null;
}

interface LedShard {
  readonly shard: string;
  readonly generation: number;
}

interface ReportedShard extends LedShard {
  readonly inSync: readonly string[] | null;
  readonly drained: boolean;
}

/**
 * The commands of 0.0.0, by type. That release checked their names and limits before it wrote them to its
 * log.
 */
export interface OldCommands {
  registerBroker: {
    readonly broker: Pick<
      BrokerRow,
      'id' | 'zone' | 'addresses' | 'maxShards' | 'weight' | 'labels' | 'storeId'
    >;
  };
  setLifecycle: FromBroker & { readonly lifecycle: 'down' | 'left'; readonly silentSinceMs: number };
  setDrain: { readonly broker: string; readonly drain: boolean };
  removeBroker: { readonly broker: string };
  report: FromBroker & { readonly shards: readonly ReportedShard[] };
  confirm: FromBroker & { readonly shards: readonly LedShard[] };
  createResource: { readonly resource: Resource };
  alterResource: OnResource &
    Partial<Pick<Resource, 'shards' | 'replicationFactor' | 'zonePolicy'>> & {
      readonly labels?: Readonly<Record<string, string | null>>;
    };
  deleteResource: OnResource;
  abandonShard: { readonly shard: string; readonly expectedGeneration: number | null };
  placement: { readonly rows: readonly OldStep[] };
  setPolicy: { readonly expectedRevision: number | null; readonly patch: Partial<Policy> };
  importPart: OldImportPart;
  importCommit: {
    readonly importId: string;
    readonly parts: number;
    readonly policy: Partial<Policy>;
    readonly overwrite: boolean;
  };
  openSession: object;
}

export type OldCommand = {
  [T in keyof OldCommands]: { readonly type: T } & OldCommands[T];
}[keyof OldCommands];

/** The payload of an entry of 0.0.0. */
export interface OldEnvelope {
  readonly timeMs: number;
  readonly request: { readonly session: number; readonly n: number } | null;
  readonly inTerm: number | null;
  readonly command: OldCommand;
}

/** The limits that 0.0.0 checked as it applied an entry. */
export const OLD_LIMITS = {
  brokers: 4_096,
  resources: 100_000,
  shards: 1_000_000,
  labelBytes: 4_096,
  detailChars: 1_024,
  counter: 2 ** 52,
  sessions: 10_000,
  sessionWindow: 128,
} as const;
