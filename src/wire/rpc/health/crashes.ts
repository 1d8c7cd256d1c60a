import { namedResources } from '../../../../placement/model/broker/workers.ts';
import { hasDeparted, releaseOf } from '../../../../placement/model/index.ts';
import { firstOf } from '../../../platform/text/lists.ts';
import { serviceReleaseText } from '../../../views/deploys.ts';
import { fact } from './facts.ts';
import type { Observed } from './service.ts';
import type { Finding } from './table.ts';

/** This many crashes of one worker and its successors are a loop. */
const LOOP_CRASHES = 3;

/** Fails while a worker is damped for a crash loop, even if other workers serve all shards. */
export function crashChecks({ state }: Observed): Finding[] {
  const loops = new Map<string, { resource: string; release: string; broker: string }>();
  for (const row of state.brokers.values()) {
    if (row.damping?.reason !== '' || (row.downsAtMs?.length ?? 0) < LOOP_CRASHES || hasDeparted(row))
      continue;
    for (const { resource } of namedResources(row.labels)) {
      const loop = { resource, release: releaseOf(row), broker: row.id };
      loops.set(serviceReleaseText(loop), loop);
    }
  }
  if (loops.size === 0) return [];
  const examples = new Set(Array.from(loops.values(), ({ broker }) => broker));
  const detail = `workers of ${firstOf([...loops.keys()])} keep crashing: read the log of ${firstOf([...examples])}`;
  return [
    {
      name: 'crashes',
      ok: false,
      detail,
      facts: Array.from(loops.values(), (loop) => fact('release_crashing', loop)),
    },
  ];
}
