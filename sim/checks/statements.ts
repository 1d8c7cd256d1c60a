import type { AdminClient } from '../../src/client/index.ts';
import { EvenkeelError } from '../../src/errors.ts';
import type { Statements } from './truth.ts';

/** Returns what a node says about the shards, or `null` if it does not answer. */
export async function askStatements(
  admin: AdminClient,
  metricsText: () => Promise<string | void>,
): Promise<Statements | null> {
  const local = { consistency: 'local' } as const;
  try {
    const [list, unhealthy, health, metrics] = await Promise.all([
      admin.call('shard.list', local),
      admin.call('shard.list', { ...local, unhealthy: true }),
      admin.call('cluster.health', local),
      metricsText(),
    ]);
    if (metrics === undefined) return null;
    const samples = metrics.matchAll(/^evenkeel_shards\{condition="(\w+)".* (\d+)$/gm);
    const gauge = Object.fromEntries(
      Array.from(samples, ([, condition = '', count]) => [condition, Number(count)]),
    );
    return {
      list,
      unhealthy: new Set(unhealthy.items.map(({ shard }) => shard)),
      checks: health.checks,
      gauge,
    };
  } catch (error) {
    if (!(error instanceof EvenkeelError)) throw error;
    return null;
  }
}
