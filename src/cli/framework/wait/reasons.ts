import { WAITS } from '../../../../placement/model/layout/plan.ts';
import type { AdminClient } from '../../../client/index.ts';
import { counted } from '../output/output.ts';
import { laterLines } from '../../commands/placement/plan-text.ts';

/** Returns why the planner does not move or place some shards: a line for each reason. */
export async function waitingReasons(
  client: AdminClient,
  concerns: (shard: string) => boolean,
): Promise<string[]> {
  const plan = await client.call('placement.plan', { omitZeros: true });
  const { waiting, unplaceable, paused, later } = plan;
  const rows = [...waiting, ...unplaceable].filter(({ shard }) => concerns(shard));
  const counts = new Map<string, number>();
  for (const { reason, detail } of rows) {
    const line = `${reason}: ${detail}`;
    counts.set(line, (counts.get(line) ?? 0) + 1);
  }
  const lines = [
    ...(paused ? [WAITS.paused] : []),
    ...[...counts].map(([line, count]) => `${count} waiting, ${line}`),
    ...laterLines(later.filter(({ event }) => event === 'restore')),
  ];
  const withoutCapacity = rows.filter(({ reason }) => reason === 'no_room').length;
  if (withoutCapacity === 0) return lines;
  const copies = counted(withoutCapacity, 'copy', 'copies');
  return [...lines, `other brokers lack capacity for ${copies}: add brokers or raise maxShards`];
}
