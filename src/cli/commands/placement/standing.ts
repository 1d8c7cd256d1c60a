// The counts alone do not say what is unbalanced: a service rightly leaves all brokers but its own workers empty.
import type { ShareRow } from '../../../../placement/layout/index.ts';
import type { AdminClient } from '../../../client/index.ts';
import { MOST_ROWS } from '../../framework/output/excerpt.ts';

/** The most rows that `placement.shares` returns. */
const MOST_RANKED = 200;

/** How the leaderships of a cluster stand against their shares. */
export interface Standing {
  /** How many resources are unbalanced. */
  readonly unbalanced: number;
  /** For the worst of those, how many leaderships must move. */
  readonly distances: ReadonlyMap<string, number>;
  /** The fewest and the most leaderships that each broker should have. */
  readonly shares: ReadonlyMap<string, { readonly floor: number; readonly ceiling: number | null }>;
}

export async function readStanding(client: AdminClient, wide: boolean): Promise<Standing> {
  const answer = await client.call('placement.shares', { limit: wide ? MOST_RANKED : MOST_ROWS });
  const items = [...answer.items];
  const wanted = wide ? answer.outOfLevel : 0;
  for (let offset = MOST_RANKED; offset < wanted; offset += MOST_RANKED)
    items.push(...(await client.call('placement.shares', { offset, limit: MOST_RANKED })).items);
  return {
    unbalanced: answer.outOfLevel,
    distances: distancesOf(items),
    shares: sharesOf(answer.brokers, answer.total),
  };
}

export function distancesOf(rows: readonly { resource: string; distance: number }[]): Standing['distances'] {
  return new Map(rows.filter(({ distance }) => distance > 0).map((row) => [row.resource, row.distance]));
}

export function sharesOf(ids: readonly string[], { floors, ceilings }: ShareRow): Standing['shares'] {
  return new Map(ids.map((id, b) => [id, { floor: floors[b] ?? 0, ceiling: ceilings[b] ?? null }]));
}
