/**
 * Plans without a cluster: prints every move that would level a cluster file, and why.
 *
 *     node plan.js cluster.json
 */
import { readFile } from 'node:fs/promises';
import { parseClusterFile } from 'evenkeel/cluster-file';
import { planFile } from 'evenkeel/placement';

const path = process.argv[2] ?? 'lopsided.json';
const cluster = parseClusterFile(await readFile(path, 'utf8'), path);
const { moves, minimumLeaderMoves } = planFile(cluster);
for (const { role, shard, from, to, why } of moves) {
  console.log(`${role} ${shard}: ${from ?? '-'} to ${to ?? '-'}, because ${why.detail}`);
}
console.log(`fewest leadership moves until the cluster is balanced: ${minimumLeaderMoves ?? 'unknown'}`);
