import { hasFeature, versionOf, type Versioned } from './features.ts';
import { zoneList } from './resource/constraints.ts';
import { defaultsOf, MAX_COUNTER, type FieldTable, type RowOf } from './fields/field.ts';
import { inOrder } from './fields/order.ts';

/**
 * - `broker`: balance brokers first, then zones
 * - `zone`: spread the copies of a shard over as many zones as possible
 * - `majority`: no zone may have a majority of a shard's copies
 */
export const ZONE_POLICIES = ['broker', 'zone', 'majority'] as const;
/** How the copies of a shard spread over zones. */
export type ZonePolicy = (typeof ZONE_POLICIES)[number];

/**
 * The choices for who takes back a node that has lost its data directory: an operator, or the Raft leader.
 */
const REJOIN_LOST = ['manual', 'auto'] as const;

const slots = { type: 'integer', min: 1, max: 1_000 } as const;
/** A duration in ms, or a lag in records. */
const amount = { type: 'integer', min: 0, max: 2_147_483_647 } as const;

/** The defaults of the optional keys, which a stored policy has only after somebody has set them. */
const UNSET_POLICY = {
  balanceTotals: true,
  dampAfterDowns: 1,
  dampWindowMs: 1_800_000,
  dampForMs: 120_000,
  evictUnresponsive: true,
  ephemeralSettleMs: 500,
  ephemeralMovesPerBroker: 32,
  loadTolerance: null as number | null,
  sizeTolerance: null as number | null,
  copyBudget: null as number | null,
  copyBudgetBytes: null as number | null,
};

function unset(key: keyof typeof UNSET_POLICY): { optional: true; derived: string } {
  return { optional: true, derived: `\`${UNSET_POLICY[key]}\`` };
}

/** The cluster's policy. `placement policy` shows and changes it. */
export const policyFields = {
  maxConcurrentMoves: { ...slots, default: 1, meaning: 'the most copies in progress at once' },
  maxMovesPerBroker: {
    ...slots,
    nullable: true,
    default: null,
    meaning: 'the most of these into or out of one broker; `null`: no limit',
  },
  maxConcurrentHandovers: {
    ...slots,
    default: 1,
    meaning: 'the most leadership moves of durable shards without copying at once',
  },
  paused: {
    type: 'boolean',
    default: false,
    meaning: 'whether drains, rebalancing and re-replication are stopped',
  },
  zonePolicy: {
    type: 'oneOf',
    of: ZONE_POLICIES,
    default: 'broker',
    meaning:
      'how copies spread over zones, for resources without a policy of their own. `broker` balances the brokers, even if some shards then span fewer zones; `zone` spreads each shard over as many zones as possible; `majority` keeps fewer than half of its copies in each zone',
  },
  balanceTotals: {
    type: 'boolean',
    ...unset('balanceTotals'),
    since: versionOf('balancedTotals'),
    meaning:
      "whether the zone policy `broker` also gives up zones to balance the brokers' totals of copies, and wins back those that balance does not need. `false`, as after an upgrade: it gives up zones only to balance a single resource",
  },
  restoreAfterMs: {
    ...amount,
    default: 300_000,
    meaning: 'how long a broker is silent before its copies are replaced',
  },
  moveTimeoutMs: {
    ...amount,
    default: 1_800_000,
    meaning: 'how long the copy of a move may go without gaining on its leader; then the move is abandoned',
  },
  moveStallMs: {
    ...amount,
    default: 120_000,
    meaning: 'how long a move may make no progress before its fence; then it is abandoned',
  },
  fenceTimeoutMs: {
    ...amount,
    default: 10_000,
    meaning:
      'how long a shard may stay fenced; then its old leader serves again if it was heard within its lease, and the destination keeps its copy if it is nearly in sync',
  },
  evictUnresponsive: {
    type: 'boolean',
    ...unset('evictUnresponsive'),
    meaning:
      'whether a broker is evicted that sends heartbeats, but three times does not confirm or drain within `fenceTimeoutMs`',
  },
  fenceMaxLagRecords: {
    ...amount,
    default: 1_000,
    meaning:
      'the leader is fenced once the destination lacks no more records than this and, at its measured rate, can copy them within half of `fenceTimeoutMs`; without a measured rate it must lack none',
  },
  settleMs: {
    ...amount,
    default: 10_000,
    meaning:
      'events such as joins and drains get one layout once none has come for this long, after ten times as long at most. A new cluster also waits this long for enough brokers, and until no broker has registered for a fifth of this time',
  },
  ephemeralSettleMs: {
    ...amount,
    optional: true,
    derived: `\`${UNSET_POLICY.ephemeralSettleMs}\`, or \`settleMs\` if that is less`,
    since: versionOf('ownPace'),
    meaning:
      'like `settleMs`, for events that concern only ephemeral resources, such as the join of a worker. It is longer while workers are being replaced',
  },
  ephemeralMovesPerBroker: {
    ...slots,
    ...unset('ephemeralMovesPerBroker'),
    since: versionOf('ownPace'),
    meaning: 'the most shards of one ephemeral resource that move to or from one broker at once',
  },
  passIntervalMs: {
    ...amount,
    min: 1,
    default: 1_000,
    meaning: 'how often the planner runs if nothing happens',
  },
  approval: {
    type: 'oneOf',
    of: ['none', 'rebalance'],
    default: 'none',
    meaning:
      '`none`: moves start by themselves; `rebalance`: moves that only improve balance wait for `placement approve`',
  },
  copyTolerance: {
    type: 'integer',
    min: 0,
    max: 100,
    default: 0,
    meaning: 'a broker within this percentage of its share of copies counts as balanced',
  },
  rejoinLost: {
    type: 'oneOf',
    of: REJOIN_LOST,
    default: 'manual',
    meaning:
      'who takes back a node that lost its data directory: an operator, or the Raft leader after the node has waited for a minute',
  },
  leaderZones: {
    ...zoneList,
    nullable: true,
    meaning: 'the zones for leaders, the first choice first, for resources without a list of their own',
  },
  dampAfterDowns: {
    type: 'integer',
    min: 0,
    max: 10,
    ...unset('dampAfterDowns'),
    meaning: 'a broker that went down more often than this within `dampWindowMs` is damped when it returns',
  },
  dampWindowMs: {
    ...amount,
    ...unset('dampWindowMs'),
    meaning: 'how long it counts that a broker went down',
  },
  dampForMs: {
    ...amount,
    max: 86_400_000,
    ...unset('dampForMs'),
    meaning:
      'how long a damped broker must stay up to get leaderships back. Each further down doubles this, up to 32 times as long; 0: no damping',
  },
  loadTolerance: {
    type: 'integer',
    min: 0,
    max: 1_000,
    nullable: true,
    ...unset('loadTolerance'),
    since: versionOf('measures'),
    meaning:
      "leaderships are handed over when a broker's load is more than this percentage above its fair share; `null`: load moves nothing",
  },
  sizeTolerance: {
    type: 'integer',
    min: 0,
    max: 1_000,
    nullable: true,
    ...unset('sizeTolerance'),
    since: versionOf('prices'),
    meaning:
      'a broker that holds more than this percentage above its share of bytes exchanges large copies for small ones; `null`: sizes only choose among the copies that move anyway',
  },
  copyBudget: {
    ...amount,
    nullable: true,
    ...unset('copyBudget'),
    since: versionOf('prices'),
    meaning:
      'the most copies that one layout makes. Drains and repairs count, but always go ahead; `null`: no limit',
  },
  copyBudgetBytes: {
    type: 'integer',
    min: 0,
    max: MAX_COUNTER,
    nullable: true,
    ...unset('copyBudgetBytes'),
    since: versionOf('prices'),
    meaning: 'like `copyBudget`, for the bytes of these copies',
  },
} as const satisfies FieldTable;

/** The settings of placement for the whole cluster. */
export interface Policy extends RowOf<typeof policyFields> {}

/** Returns the policy's fields, without other properties of the row. */
export const policyRow: (policy: Policy) => Policy = inOrder(policyFields);

/** The policy of a cluster that was given none. */
export const DEFAULT_POLICY: Policy = defaultsOf(policyFields);

/** Returns the policy with the defaults of the keys that were never set. */
export function policyInForce(policy: Policy): Policy & typeof UNSET_POLICY {
  const ephemeralSettleMs = Math.min(UNSET_POLICY.ephemeralSettleMs, policy.settleMs);
  return { ...UNSET_POLICY, ephemeralSettleMs, ...policy };
}

/**
 * Like `policyInForce`, but for applying the log. There an unset `dampAfterDowns` means 0, because stored
 * entries rely on that value. The Raft leader therefore sets the key to its real default before any down can
 * count.
 */
export function policyOfLog(policy: Policy): ReturnType<typeof policyInForce> {
  // `ephemeralSettleMs` gets a fixed default here. The history lists the keys that change, and a default that
  // follows `settleMs` would appear there on this release, but not on earlier releases.
  return policyInForce({ dampAfterDowns: 0, ephemeralSettleMs: UNSET_POLICY.ephemeralSettleMs, ...policy });
}

/** Whether `balanceTotals` is in force. */
export function balancesTotals(cluster: Versioned & { readonly policy: Policy }): boolean {
  return hasFeature(cluster, 'balancedTotals') && cluster.policy.balanceTotals !== false;
}

/** Like `policyInForce`, but with `balanceTotals` too, for people. */
export function shownPolicy({ policy }: { readonly policy: Policy }): Policy {
  return { ...policyInForce(policy), balanceTotals: balancesTotals({ policy }) };
}
