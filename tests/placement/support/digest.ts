import { createHash } from 'node:crypto';
import { isMainThread, parentPort } from 'node:worker_threads';
import * as fc from 'fast-check';
import { simulate } from '../../../placement/index.ts';
import { plan } from '../../../placement/plan/index.ts';
import { randomCluster } from './random-cluster.ts';
import { NO_REPORTS, snapshot } from './rows.ts';

const SHAPE = {
  brokers: 14,
  resources: 5,
  shards: 12,
  weights: true,
  zones: true,
  caps: true,
  troubles: true,
  outOfSync: true,
  ephemeral: true,
  skewed: true,
  fresh: true,
};

/** A digest of the plans for many clusters, and of full simulations of some of them. */
export async function digestOfPlans(clusters: number, seed: number): Promise<string> {
  const hash = createHash('sha256');
  const files = await fc.sample(randomCluster(SHAPE), { seed, numRuns: clusters });
  files.forEach((file, i) => {
    hash.update(JSON.stringify(plan(snapshot(file), NO_REPORTS)));
    if (i % 10 !== 0) return;
    hash.update(JSON.stringify(simulate(file, { events: [], maxPasses: 4_000 })));
  });
  return hash.digest('hex');
}

/** When run as a process or a thread of its own, returns the digest for its arguments. */
if (process.argv[2] === 'digest') {
  const digest = await digestOfPlans(Number(process.argv[3]), Number(process.argv[4]));
  if (isMainThread) process.stdout.write(digest);
  else parentPort?.postMessage(digest, []);
}
