/**
 * The CPU time that the history adds to applying entries.
 *   npm run bench -- history
 */
import type { Entry } from '../../raft/index.ts';
import { Harness } from '../../tests/src/apply/harness.ts';
import { applyAll } from '../../tests/support/apply-all.ts';
import { decided } from '../../tests/support/rows.ts';

const ROWS = 30_000;
const ROWS_PER_ENTRY = 100;
const ROUNDS = 5;

const LOADS: Readonly<Record<string, (h: Harness) => void>> = {
  'a changed label'(h) {
    const command = { type: 'alterResource', kind: 'stream', name: 's', expectedRevision: null } as const;
    for (let n = 0; n < ROWS; n++) h.ok({ ...command, labels: { n: String(n).padEnd(256) } });
  },
  'a new shard'(h) {
    for (let from = 0; from < ROWS; from += ROWS_PER_ENTRY) {
      const shards = Array.from({ length: ROWS_PER_ENTRY }, (_, i) => `stream:s/${from + i}`);
      h.ok({ type: 'placement', rows: shards.map((shard) => h.row({ shard, next: decided(['b1', 'b2']) })) });
    }
  },
};

function logOf(load: (h: Harness) => void, stamp: Harness['stamp']): Entry[] {
  const h = new Harness();
  h.stamp = stamp;
  for (const id of ['b1', 'b2']) h.register(id);
  h.create('s', { shards: ROWS });
  load(h);
  return h.log;
}

function microsPerRow(log: readonly Entry[]): number {
  const { machine } = new Harness();
  const before = process.cpuUsage();
  for (const entry of log) applyAll(machine, [entry]);
  return process.cpuUsage(before).user / ROWS;
}

for (const [name, load] of Object.entries(LOADS)) {
  const logs = [logOf(load, {}), logOf(load, { wallMs: Date.now(), by: 'token:bench' })];
  const rounds = Array.from({ length: ROUNDS }, () => logs.map(microsPerRow));
  const [without, withIt] = logs.map((_, i) =>
    Math.min(...rounds.map((round) => round[i] ?? NaN)).toFixed(1),
  );
  console.log(`${name}: ${without} µs without the history, ${withIt} µs with it`);
}
