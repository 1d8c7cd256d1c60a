import type { Cause } from '../../placement/model/index.ts';
import { eventText } from './history-names.ts';

/** Returns `broker joined: b4, b5; policy changed`. */
export function causesText(because: readonly Cause[], ofServices = false): string {
  // A new Raft leader checks the layout, and so does a pass that finds room for a waiting shard.
  if (because.length === 0) return 'a check of the current one';
  const kinds = [...new Set(because.map(({ event }) => event))].map((kind) => {
    const subjects = because.flatMap(({ event, broker, resource, shard }) =>
      event === kind ? (broker ?? resource ?? shard ?? []) : [],
    );
    return eventText(kind, ofServices) + (subjects.length === 0 ? '' : `: ${subjects.join(', ')}`);
  });
  return kinds.join('; ');
}
