import { describe, expect, it } from 'vitest';
import { parseClusterFile } from '../../../src/cluster-file/index.ts';
import {
  renderFiles,
  planReassignment,
  readBrokers,
  readTopics,
  summarisePlan,
} from '../../../src/kafka/index.ts';
import { SEED } from '../../placement/support/seed.ts';
import { scaled } from '../../support/scale.ts';
import { checkLeaderChanges, checkPlan, distance, type Request } from './support/checker.ts';
import { brokersText, describeText, type TestPartition } from './support/clusters.ts';
import { Dice } from './support/dice.ts';

const NAMES = ['__consumer_offsets', 'orders', '-rf', '.hidden', 'constructor', 'x'.repeat(249), '1', 'a-1'];

function randomRequest(seed: number): Request {
  const { below, oneIn, drawn } = new Dice(seed);
  const ids = drawn([0, 1, 2, 3, 4, 5, 9, 10, 11, 100, 1001, 2 ** 31 - 1], 3 + below(8));
  const racks = below(5);
  const only = ([undefined, undefined, undefined, 'leaders', 'remove'] as const)[below(5)];
  const old = ids.slice(0, Math.max(2, ids.length - below(3)));
  const remove =
    only === 'remove' || (only === undefined && oneIn(2))
      ? drawn(old, 1 + Number(ids.length > 4 && oneIn(3)))
      : [];
  const down = oneIn(4) ? (only === 'leaders' ? old[0] : remove[0]) : undefined;
  const most = Math.min(4, old.length, ids.length - remove.length - Number(only === 'leaders'));
  const lagging = oneIn(4) ? old.at(-1) : undefined;
  const names = NAMES.filter((_, i) => i === seed % NAMES.length || oneIn(3));
  const partitions = names.flatMap((topic) => {
    const factor = 1 + below(most);
    const isMixed = oneIn(6);
    return Array.from({ length: 1 + below(oneIn(8) ? 150 : 14) }, (_, partition): TestPartition => {
      const replicas = drawn(old, isMixed ? 1 + below(most) : factor);
      const up = replicas.filter((id) => id !== down);
      const isr = up.filter((id) => id !== lagging || up.length === 1 || !oneIn(4));
      const leader = isr[oneIn(8) ? below(isr.length) : 0] ?? null;
      return { topic, partition, replicas, leader, isr: leader === null ? replicas : isr };
    });
  });
  return {
    partitions,
    live: new Map(
      ids.flatMap((id) => (id === down ? [] : [[id, racks === 0 ? null : `/dc/r${below(racks)}`] as const])),
    ),
    remove: remove.filter((id) => id !== down || partitions.some(({ replicas }) => replicas.includes(id))),
    exclude: names.length > 1 && oneIn(4) ? [names[0]!] : [],
    replicationFactor: only === undefined && oneIn(5) ? 1 + below(most) : undefined,
    only,
    zonePolicy: oneIn(4) ? 'broker' : 'zone',
    reorderFollowers: oneIn(6),
    maxMovesPerBroker: 1 + below(8),
  };
}

function planned({ partitions, live, ...options }: Request) {
  const list = readBrokers(brokersText(live), 'brokers.txt');
  // A broker that is down and has no replicas left is unknown to Kafka.
  const remove = options.remove.filter(
    (id) => live.has(id) || partitions.some((each) => each.replicas.includes(id)),
  );
  if (options.only === 'remove' && remove.length === 0) return null;
  const plan = planReassignment(readTopics(describeText(partitions), 'topics.txt'), {
    ...options,
    remove,
    list,
  });
  return { files: renderFiles(plan, { batchFiles: true }), summary: summarisePlan(plan) };
}

describe('the plan for a random Kafka cluster', () => {
  const seeds = Array.from({ length: scaled(200) }, (_, i) => SEED * 100_000 + i);

  it.each(seeds)('is valid, level, and final (seed %i)', (seed) => {
    const request = randomRequest(seed);
    const { files, summary } = planned(request) ?? { files: new Map<string, string>(), summary: null };
    const states = checkPlan(request, files);
    if (summary === null) return;
    const end = states.at(-1)!;
    const cost = distance(request.partitions, end);
    expect(summary.changes).toMatchObject(cost);
    expect(summary.lowerBound.copies).toBeLessThanOrEqual(cost.copies);
    expect(summary.lowerBound.leaderChanges).toBeLessThanOrEqual(cost.leaderChanges);
    checkLeaderChanges(request, end);
    expect(parseClusterFile(files.get('cluster.json')!).assignments.length).toBeGreaterThan(0);

    const reversed = {
      partitions: request.partitions.toReversed(),
      live: new Map([...request.live].reverse()),
    };
    expect(planned({ ...request, ...reversed })?.files).toEqual(files);

    expect(planned({ ...request, partitions: end })?.files.has('run.sh') ?? false).toBe(false);
    // A follower that a repair or a drain adds early offers other leaders, which can cost a copy more.
    if (new Set(summary.batches.map(({ need }) => need)).size > 1) return;
    for (const state of states.slice(1, -1).filter((_, i, all) => all.length < 8 || i % 5 === 0)) {
      const midway = { ...request, partitions: state };
      const again = planned(midway)!;
      expect(again.summary.changes.copies).toBeLessThanOrEqual(distance(state, end).copies);
      checkLeaderChanges(midway, checkPlan(midway, again.files).at(-1)!);
    }
  });
});
