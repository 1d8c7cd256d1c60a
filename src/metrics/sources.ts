import { findOutliers, type Outlier } from '../../placement/service/index.ts';
import type { Clock } from '../platform/clock.ts';
import type { FollowerWait, WorkerTraffic } from '../../placement/model/index.ts';
import type { RaftStatus } from '../../raft/index.ts';
import type { Guard } from '../access/index.ts';
import type { LastPlan, PassStats } from '../control/index.ts';
import {
  askObservations,
  type BrokenLink,
  type BrokerVitals,
  type Concerns,
  type ControlNode,
  type CpuStatus,
  type DiskStatus,
  type NodeStatus,
  type RaftStatusView,
} from '../node/index.ts';
import { Conditions, countCauses, type CauseCount } from '../views/index.ts';
import { failingChecks, type CheckName } from '../health/index.ts';
import type { ListenerSettings } from '../wire/index.ts';
import { placementFigures, type PlacementFigures } from './placement-figures.ts';

/** How long a scrape waits for another member, ms. */
const PROBE_MS = 1_000;

/** What the metrics read of this node's disk, log and state machine. */
export interface StorageFigures {
  readonly disk: () => DiskStatus;
  /** The size of the data directory. */
  usedBytes(): Promise<number>;
  readonly log: () => Pick<
    RaftStatus,
    | 'firstIndex'
    | 'lastIndex'
    | 'logBytes'
    | 'snapshotIndex'
    | 'snapshotBytes'
    | 'progress'
    | 'pendingProposals'
  >;
  /** How many client sessions the state has. */
  sessions(): number;
  /** Calls the listener after each sync. */
  onSync(listener: (tookMs: number) => void): void;
}

/** The parts of a node that the metrics read. */
export interface Sources {
  readonly node: ControlNode;
  readonly control: {
    /** The planner's passes, counted since the process started. */
    readonly stats: PassStats;
    /** Null if this node is not the leader or has not planned yet. */
    readonly lastPlan: LastPlan | null;
    readonly timeLeftMs: number | null;
    readonly planningForMs: number | null;
  };
  readonly guard: Guard;
  readonly storage: StorageFigures;
  readonly cpu: { readonly status: CpuStatus };
  readonly brokers: { readonly connections: number };
  readonly listeners: Pick<ListenerSettings, 'keys' | 'refusals'>;
  readonly clock: Clock;
}

interface Probe {
  readonly peer: string;
  /** Null if the peer did not reply. */
  readonly roundTripMs: number | null;
  readonly status: NodeStatus | null;
}

/**
 * The sources of the metrics, together with the figures that take time to get. A scrape gets each figure
 * once.
 */
export interface Scrape extends Sources {
  readonly peers: readonly Probe[];
  readonly usedBytes: number;
  readonly placement: PlacementFigures;
  /** The shards that are not served. */
  readonly causes: readonly CauseCount[];
  readonly failing: readonly CheckName[];
  /** The disk space and certificate of each broker. The map is empty unless this node is the Raft leader. */
  readonly vitals: ReadonlyMap<string, BrokerVitals>;
  /** How long appends wait for each broker. Like the next two maps, it is empty unless this node is the Raft leader. */
  readonly followerWaits: ReadonlyMap<string, FollowerWait>;
  readonly traffic: ReadonlyMap<string, WorkerTraffic>;
  readonly outliers: ReadonlyMap<string, Outlier>;
  /** The links between brokers that fail. The list is empty unless this node is the Raft leader. */
  readonly brokenLinks: readonly BrokenLink[];
  readonly raft: RaftStatusView;
}

export async function scrape(sources: Sources): Promise<Scrape> {
  const { node, storage, clock } = sources;
  // The peers are probed first, since the counting below would add to their round trips.
  const others = node.raftStatus().members.filter(({ id }) => id !== node.nodeId);
  const [observed, peers] = await Promise.all([
    askObservations(node, PROBE_MS),
    Promise.all(others.map(({ id }) => probe(sources, id))),
  ]);
  const usedBytes = await storage.usedBytes();
  const placement = await placementFigures(node.state, clock);
  const conditions = new Conditions(node.state, observed);
  const causes = await countCauses(conditions, clock);
  const replies = peers.flatMap(({ peer, status }) => (status === null ? [] : [{ ...status, id: peer }]));
  const failing = await failingChecks({ node, clock, conditions, peers: replies }, PROBE_MS);
  const { vitals = [], brokenLinks = [], followerWaits = [] } = await listReports(node);
  const traffic = (node.leadership().leaderId === node.nodeId ? observed?.traffic : undefined) ?? [];
  return {
    ...sources,
    peers,
    usedBytes,
    placement,
    causes,
    failing,
    vitals: byBroker(vitals),
    followerWaits: byBroker(followerWaits),
    traffic: byBroker(traffic),
    outliers: byBroker(findOutliers(node.state.brokers, traffic)),
    brokenLinks,
    raft: node.raftStatus(),
  };
}

function byBroker<Row extends { readonly broker: string }>(rows: readonly Row[]): Map<string, Row> {
  return new Map(rows.map((row) => [row.broker, row]));
}

async function listReports(node: ControlNode): Promise<Partial<Concerns>> {
  if (node.leadership().leaderId !== node.nodeId) return {};
  // If the leadership ends during the scrape, these series are left out, and the next leader reports them.
  return node.askLeader('cluster.concerns', {}, PROBE_MS).catch(() => ({}));
}

function probe({ node, clock }: Sources, peer: string): Promise<Probe> {
  const beganAtMs = clock.now();
  return node.askMember(peer, 'node.status', {}, PROBE_MS).then(
    (status) => ({ peer, roundTripMs: clock.now() - beganAtMs, status }),
    () => ({ peer, roundTripMs: null, status: null }),
  );
}
