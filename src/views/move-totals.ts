import type { PlannedMove, Assignment } from '../../placement/model/index.ts';

type Moved = Record<'leaderMoves' | 'copies' | 'drops', number>;
type Flow = Record<'leadersIn' | 'leadersOut' | 'copiesIn' | 'copiesOut', number>;

/** The moves of a plan, added up. */
export interface MoveTotals {
  readonly byReason: Readonly<Record<string, Moved>>;
  readonly byResource: Readonly<Record<string, Moved>>;
  readonly byBroker: Readonly<Record<string, Flow>>;
}

/** Adds up moves one by one, so that a caller can do it in slices. */
export class MoveCount {
  readonly #reasons = new Map<string, Moved>();
  readonly #resources = new Map<string, Moved>();
  readonly #brokers = new Map<string, Flow>();

  add({ shard, role, from, to, drops, reason, copies }: PlannedMove): void {
    const leads = role === 'leader';
    const resource = shard.slice(0, shard.lastIndexOf('/'));
    for (const [rows, key] of [
      [this.#reasons, reason],
      [this.#resources, resource],
    ] as const) {
      const row = rows.get(key) ?? { leaderMoves: 0, copies: 0, drops: 0 };
      row.leaderMoves += Number(leads);
      row.copies += Number(copies);
      row.drops += Number(drops !== null);
      rows.set(key, row);
    }
    if (leads) this.#count(to, 'leadersIn');
    if (leads) this.#count(from, 'leadersOut');
    if (copies) this.#count(to, 'copiesIn');
    this.#count(drops, 'copiesOut');
  }

  totals(): MoveTotals {
    return {
      byReason: Object.fromEntries(this.#reasons),
      byResource: sorted(this.#resources),
      byBroker: sorted(this.#brokers),
    };
  }

  #count(broker: string | null, what: keyof Flow): void {
    if (broker === null) return;
    const row = this.#brokers.get(broker) ?? { leadersIn: 0, leadersOut: 0, copiesIn: 0, copiesOut: 0 };
    row[what]++;
    this.#brokers.set(broker, row);
  }
}

function sorted<Row>(rows: ReadonlyMap<string, Row>): Record<string, Row> {
  return Object.fromEntries([...rows].sort(([a], [b]) => (a < b ? -1 : 1)));
}

/**
 * How a move can end. It is `abandoned` if it failed, an operator cancelled it, or a failover made it
 * pointless.
 */
export const MOVE_RESULTS = ['finished', 'abandoned'] as const;
export type MoveResult = (typeof MOVE_RESULTS)[number];

/** Returns how the move of a shard ended with one write, or null if it had none or the move continues. */
export function moveResult({ move }: Assignment, next: Assignment): MoveResult | null {
  if (move === null || (next.move?.to === move.to && next.move.role === move.role)) return null;
  const hasArrived = move.role === 'leader' ? next.leader === move.to : next.inSync.includes(move.to);
  return hasArrived ? 'finished' : 'abandoned';
}
