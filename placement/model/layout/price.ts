import { MAX_COUNTER, type FieldTable, type RowOf } from '../fields/field.ts';
import type { Reason } from '../shard/assignment.ts';

/**
 * The causes for which a copy is made. Copies for `drain` and `repair` are needed, and the others are
 * optional. The codes are stable.
 */
export const COPY_CAUSES = ['drain', 'repair', 'zones', 'levelling'] as const;
/** Why a copy is made. */
export type CopyCause = (typeof COPY_CAUSES)[number];

export const costFields = {
  copies: { type: 'counter', meaning: 'the number of copies' },
  bytes: { type: 'counter', meaning: 'the sum of their known sizes' },
} as const satisfies FieldTable;

/** A number of copies, and their total size in bytes. */
export interface Cost extends RowOf<typeof costFields> {}

const cost = { type: 'record', of: costFields } as const;

export const priceFields = {
  drain: { ...cost, meaning: 'copies that replace those on a broker that drains or breaks a constraint' },
  repair: { ...cost, meaning: 'copies that a shard has lost or lacks' },
  zones: { ...cost, meaning: 'copies that fix a zone rule' },
  levelling: { ...cost, meaning: 'copies that balance counts or disks' },
} as const satisfies Record<CopyCause, FieldTable[string]>;

/** The copies of a layout, by cause. */
export interface Price extends RowOf<typeof priceFields> {}

const evennessFields = {
  maxLeaderSpreadPerResource: {
    type: 'counter',
    meaning: 'most minus fewest leaderships, in the worst resource',
  },
  leaderSpreadTotal: { type: 'counter', meaning: 'most minus fewest leaderships in total' },
  maxCopySpreadPerResource: { type: 'counter', meaning: 'most minus fewest copies, in the worst resource' },
  copySpreadTotal: { type: 'counter', meaning: 'most minus fewest copies in total' },
  shardsBreakingZones: { type: 'counter', meaning: 'the shards that break a zone rule' },
  fullestBytes: { type: 'counter', meaning: 'the known bytes on the fullest broker' },
} as const satisfies FieldTable;

/** How balanced a cluster is, in the figures that people compare. */
export interface Evenness extends RowOf<typeof evennessFields> {}

export const gainFields = {
  without: { type: 'record', of: evennessFields, meaning: 'the cluster after the needed moves alone' },
  with: { type: 'record', of: evennessFields, meaning: 'the cluster after all moves' },
} as const satisfies FieldTable;

/** The balance of the cluster without and with the optional moves of a layout. */
export interface Gain extends RowOf<typeof gainFields> {}

/** Returns a price with zero copies for every cause, for the caller to add to. */
export function emptyPrice(): Record<CopyCause, { copies: number; bytes: number }> {
  const none = { copies: 0, bytes: 0 };
  return { drain: { ...none }, repair: { ...none }, zones: { ...none }, levelling: { ...none } };
}

/** The cause of the copy that a move with this reason makes. */
export function copyCauseOf(reason: Reason): CopyCause {
  if (reason === 'drain' || reason === 'constraint' || reason === 'shutdown') return 'drain';
  if (reason === 'restore') return 'repair';
  return reason === 'zone' ? 'zones' : 'levelling';
}

/** Clamps a sum of sizes to the largest number that the log can store. */
export function storedBytes(bytes: number): number {
  return Math.min(bytes, MAX_COUNTER);
}
