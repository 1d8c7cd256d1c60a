/**
 * Runs nodes and trimming brokers under steady load, and fails if their disk, heap, handles or series keep rising.
 *   npm run bench -- soak [--minutes 90]
 *
 * The benchmark runs on Linux only, and ends with status 1 if:
 * - a measure of any process still rises in the last third, by the rule in `support/soak/rising.ts`. Expect that in a short run,
 *   because logs and tables are still filling. A late election can also cause it, because a leader's heap is about 5 MiB larger.
 * - a process dies, or does not answer a measurement within 30 s.
 * - a load has no successful step for a minute, or finishes under half of its planned steps in the last third.
 *
 * The elections that it prints are the rise of the Raft term. It removes its processes and directories, also after Ctrl-C.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { until, type Cluster } from '../../tests/support/processes/cluster.ts';
import { raftStatus } from '../../tests/support/processes/leaders.ts';
import { planLoads } from '../support/soak/loads.ts';
import { MEASURES, sampleOf, type Sample } from '../support/soak/measures.ts';
import { PacedLoad } from '../support/soak/paced-load.ts';
import {
  printLoads,
  printSampleHead,
  printSamples,
  printVerdicts,
  type Verdict,
} from '../support/soak/report.ts';
import { MIN_SAMPLES, trendOf } from '../support/soak/rising.ts';
import { BROKER_FLAGS, startServers, type Server } from '../support/soak/servers.ts';

/** The last third of this time begins after the hour for which the cluster remembers a gone worker. */
const FULL_MINUTES = 90;
/** Each sample collects garbage, so frequent samples would disturb the processes. */
const LEAST_INTERVAL_MS = 5_000;
const LEAST_MINUTES = (MIN_SAMPLES * LEAST_INTERVAL_MS) / 60_000;
const MAX_SAMPLES = 360;
const PRINTED_ROWS = 30;
const START_MS = 180_000;

/** Returns the samples of each round, in the order of the servers. Rejects as soon as a load stalls. */
async function record(
  servers: readonly Server[],
  loads: readonly PacedLoad[],
  minutes: number,
): Promise<Sample[][]> {
  const [beganMs, totalMs] = [performance.now(), minutes * 60_000];
  const count = Math.min(MAX_SAMPLES, Math.floor(totalMs / LEAST_INTERVAL_MS));
  const rounds: Sample[][] = [];
  printSampleHead(servers);
  for (let round = 1; round <= count; round++) {
    await sleep(Math.max(0, beganMs + (round * totalMs) / count - performance.now()));
    const samples: Sample[] = [];
    // The processes collect garbage in turn, so that a quorum never pauses at once.
    for (const server of servers) samples.push(await sampleOf(server));
    rounds.push(samples);
    if (round === 1 || (count - round) % Math.ceil(count / PRINTED_ROWS) === 0)
      printSamples((performance.now() - beganMs) / 60_000, samples);
    if (round === Math.floor((2 * count) / 3)) for (const load of loads) load.mark();
    const stalls = loads.flatMap((load) => load.stall() ?? []);
    if (stalls.length > 0) throw new Error(stalls.join('\n'));
  }
  return rounds;
}

function judge(servers: readonly Server[], rounds: readonly (readonly Sample[])[]): Verdict[] {
  return servers.flatMap(({ id }, n) =>
    MEASURES.flatMap((measure) => {
      const values = rounds.flatMap((samples) => samples[n]?.[measure.name] ?? []);
      return values.length === 0 ? [] : [{ id, measure, ...trendOf(values, measure.slack) }];
    }),
  );
}

async function rejectOnDeath({ id, process }: Server): Promise<never> {
  const { code, signal } = await process.exited;
  throw new Error(`${id} ended with ${signal ?? `status ${code}`}. The end of its log:\n${process.stderr}`);
}

/** Returns the highest term of the nodes that answer, so that a run in which a node died still has a count. */
async function termOf(cluster: Cluster): Promise<number> {
  const terms = cluster.nodes.map((_, node) =>
    raftStatus(cluster, node).then(
      ({ term }) => [term],
      () => [],
    ),
  );
  const answered = (await Promise.all(terms)).flat();
  return answered.length === 0 ? NaN : Math.max(...answered);
}

/** Returns the failures. */
async function soak(minutes: number): Promise<string[]> {
  const startLimit = setTimeout(() => finish([`the start took over ${START_MS / 1_000} s`]), START_MS);
  const servers = await startServers();
  const { cluster, all } = servers;
  const loads = (await planLoads(servers)).map((plan) => new PacedLoad(plan));
  const firstTerm = await until('a term', async () => (await termOf(cluster)) || null);
  clearTimeout(startLimit);

  console.log(
    `Three nodes and three reference brokers run for ${minutes} min. Settings that are not the default:`,
  );
  console.log(`- brokers: ${BROKER_FLAGS.join(' ')}`);
  console.log('- nodes and brokers: --expose-gc, and a preloaded module that reports the heap');
  console.log('- nodes: --initial-cluster-state new\n- workers: timeoutMs 120000\n\nLoads:');
  for (const { plan } of loads) console.log(`- ${plan.name}, every ${plan.everyMs} ms: ${plan.text}`);

  const failures: string[] = [];
  try {
    const rounds = await Promise.race([record(all, loads, minutes), ...all.map(rejectOnDeath)]);
    const verdicts = judge(all, rounds);
    printVerdicts(all, verdicts);
    failures.push(...loads.flatMap((load) => load.shortfall() ?? []));
    const rising = verdicts.filter(({ isRising }) => isRising);
    if (rising.length > 0) {
      const names = rising.map(({ id, measure }) => `${measure.name} of ${id}`).join(', ');
      const hint = `. Logs and tables are still filling in a run of under ${FULL_MINUTES} minutes`;
      failures.push(`still rising: ${names}${minutes < FULL_MINUTES ? hint : ''}`);
    }
  } catch (error) {
    failures.push(error instanceof Error ? error.message : String(error));
  }
  printLoads(loads);
  const elections = (await termOf(cluster)) - firstTerm;
  console.log(`\nElections: ${Number.isNaN(elections) ? 'unknown, because no node answers' : elections}`);
  return failures;
}

/** The exit ends the loads, and makes `startServers` remove the processes and their directories. */
function finish(failures: readonly string[]): never {
  for (const failure of failures) console.log(`FAILED: ${failure}`);
  if (failures.length === 0) console.log('Passed: nothing rises in the last third.');
  process.exit(failures.length === 0 ? 0 : 1);
}

const { values } = parseArgs({ options: { minutes: { type: 'string', default: String(FULL_MINUTES) } } });
const minutes = Number(values.minutes);
if (!Number.isFinite(minutes) || minutes < LEAST_MINUTES) {
  console.error(`--minutes takes a number of at least ${LEAST_MINUTES}`);
  process.exit(2);
}
finish(await soak(minutes));
