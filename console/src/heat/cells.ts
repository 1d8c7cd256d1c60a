import type { ShareRole, ShareRow } from '../../../placement/layout/index.ts';
import { hasDeparted, type Broker } from '../../../placement/model/index.ts';
import { sum } from '../../../src/platform/sum.ts';
import { isGone, isWorker, modesOf } from '../brokers/state.ts';
import { byFleet } from '../brokers/reads.ts';
import { href } from '../data/route.ts';
import { compareNames, counted, numberText, shortName } from '../ui/text.ts';

/** A broker in a heat map. */
export interface Column {
  readonly id: string;
  readonly zone: string | null;
  /** Its place in the lists of a row. */
  readonly index: number;
  /** Why it has no usual share, if so. */
  readonly mode: string | null;
  readonly isGone: boolean;
  /** It is gone, and not because its service was scaled down. */
  readonly isLost: boolean;
}

export interface Cell {
  readonly text: string;
  /** The classes that give it its colour and its arrow. */
  readonly look: string;
  readonly description: string;
  readonly href?: string | undefined;
}

export interface HeatRow {
  readonly name: string;
  readonly href?: string | undefined;
  /** The figure by which rows are sorted. */
  readonly summary: string;
  readonly cell: (column: Column) => Cell;
}

/** Groups brokers by zone, without the workers that have left and have no shards. `ids` is the order of the lists in each row. */
export function columnsOf(
  ids: readonly string[],
  brokers: readonly (Broker & { readonly copies?: number | undefined })[],
): Column[] {
  const rows = new Map(brokers.map((broker) => [broker.id, broker]));
  return ids
    .map((id, index): Column => {
      const row = rows.get(id);
      if (row === undefined) return { id, index, zone: null, mode: null, isGone: false, isLost: false };
      const isLost = isGone(row) && !(isWorker(row) && hasDeparted(row));
      return { id, index, zone: row.zone, mode: modesOf(row)[0] ?? null, isGone: isGone(row), isLost };
    })
    .filter(({ id, ...column }) => !(column.isGone && isWorker(rows.get(id)!) && rows.get(id)?.copies === 0))
    .sort((a, b) => compareNames(a.zone ?? '', b.zone ?? '') || compareNames(a.id, b.id));
}

/** Says how much lost brokers still have, if anything. Balance counts only the brokers that are there. */
export function lostText(
  { brokers: ids, total }: { readonly brokers: readonly string[]; readonly total: ShareRow },
  brokers: readonly Broker[],
  role: ShareRole = 'leaders',
): string | undefined {
  const lost = sum(
    columnsOf(ids, brokers).map(({ index, isLost }) => (isLost ? (total.counts[index] ?? 0) : 0)),
  );
  if (lost === 0) return undefined;
  const leader = byFleet('leader', 'owner');
  return role === 'leaders'
    ? counted(lost, `shard has lost its ${leader}`, `shards have lost their ${leader}s`)
    : `${counted(lost, 'copy is', 'copies are')} on brokers that are gone`;
}

/** Returns `4`, `4–5`, or `any` for a broker that keeps what it has. */
export function shareText({ floors, ceilings }: ShareRow, index: number): string {
  const floor = floors[index] ?? 0;
  const ceiling = ceilings[index] ?? null;
  if (ceiling === null) return 'any';
  return floor === ceiling ? numberText(floor) : `${numberText(floor)}–${numberText(ceiling)}`;
}

/** Returns how far a count is above its ceiling, or below its floor as a negative number. */
export function offsetOf({ counts, floors, ceilings }: ShareRow, index: number): number {
  const count = counts[index] ?? 0;
  return Math.min(0, count - (floors[index] ?? 0)) + Math.max(0, count - (ceilings[index] ?? Infinity));
}

/** Colours deepen at a quarter and at three quarters of the share. */
export function lookOf(offset: number, share: number): string {
  const part = Math.abs(offset) / Math.max(1, share);
  return `${offset > 0 ? 'over' : 'under'} depth-${1 + Number(part >= 0.25) + Number(part >= 0.75)}`;
}

function countCell(row: ShareRow, role: ShareRole, column: Column): Cell {
  const { id, index } = column;
  const count = row.counts[index] ?? 0;
  const text = numberText(count);
  const has = `${id} ${role === 'leaders' ? byFleet('leads', 'owns') : 'has'} ${text}`;
  if (column.isGone)
    return {
      text,
      look: role === 'leaders' && count > 0 && column.isLost ? 'lost' : 'gone',
      description: `${has}, and is gone`,
    };
  const offset = offsetOf(row, index);
  const description = `${has}, its share is ${shareText(row, index)}`;
  if (offset === 0) return { text, look: count === 0 ? 'zero' : 'level', description };
  return {
    text,
    look: lookOf(offset, count - offset),
    description: `${description}: ${numberText(Math.abs(offset))} too ${offset > 0 ? 'many' : 'few'}`,
  };
}

interface RowOptions {
  readonly role: ShareRole;
  /** `null` for the totals. */
  readonly resource: string | null;
  /** Whether each cell leads to its shards. A row of the future has none. */
  readonly isLinked: boolean;
}

export function countRow(row: ShareRow, { role, resource, isLinked }: RowOptions): HeatRow {
  const filter = role === 'leaders' ? 'leader' : 'broker';
  return {
    name:
      resource === null ? `All ${role === 'leaders' ? byFleet(role, 'shards') : role}` : shortName(resource),
    href: isLinked ? href(resource === null ? 'shards' : `resource/${resource}`) : undefined,
    summary: row.distance === 0 ? '–' : numberText(row.distance),
    cell: (column) => ({
      ...countCell(row, role, column),
      href: isLinked ? href('shards', { resource, [filter]: column.id }) : undefined,
    }),
  };
}
