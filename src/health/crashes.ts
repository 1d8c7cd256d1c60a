import { releaseOf } from '../../placement/model/index.ts';
import { isInCrashLoop, resourcesOf } from '../../placement/service/index.ts';
import { firstOf } from '../platform/text/lists.ts';
import { serviceReleaseText } from '../views/deploys.ts';
import { fact } from './facts.ts';
import type { Observed } from './service.ts';
import type { Finding } from './check.ts';

/**
 * Returns a check that fails while a worker is damped for a crash loop, even if other workers serve all
 * shards.
 */
export function crashChecks({ state }: Observed): Finding[] {
  const loops = new Map<string, { resource: string; release: string; broker: string }>();
  for (const row of state.brokers.values()) {
    if (!isInCrashLoop(row)) continue;
    for (const resource of resourcesOf(row)) {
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
