import {
  renderFiles,
  planReassignment,
  readBrokers,
  readTopics,
  summarisePlan,
  type PlanOptions,
} from '../../../../src/kafka/index.ts';
import { brokersText, describeText, onRacks, type TestPartition } from './clusters.ts';

export const times = (count: number, list: string) => Array(count).fill(list).join(' ');

/** The options for the live brokers of `onRacks`. */
export const on = (letters: string) => ({ list: readBrokers(brokersText(onRacks(letters)), 'brokers.txt') });

/** Plans for partitions, or for the text of a listing. `end` has the replicas of every partition afterwards. */
export function planOf(topics: readonly TestPartition[] | string, options: PlanOptions) {
  const listing = readTopics(typeof topics === 'string' ? topics : describeText(topics), 'topics.txt');
  const plan = planReassignment(listing, options);
  const summary = summarisePlan(plan);
  const changed = new Map(plan.changes.map(({ partition, to }) => [partition, to]));
  return {
    summary,
    files: renderFiles(plan),
    end: listing.topics.flatMap(({ partitions }) =>
      partitions.map((each) => changed.get(each) ?? each.replicas),
    ),
    notes: Object.fromEntries(summary.notes.map(({ code, names }) => [code, names])),
  };
}

export function countsOf(ids: readonly (number | undefined)[]): Record<number, number> {
  const counts: Record<number, number> = {};
  for (const id of ids) counts[id!] = (counts[id!] ?? 0) + 1;
  return counts;
}
