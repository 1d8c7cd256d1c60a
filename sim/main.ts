import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { FAULTS } from './faults/families.ts';
import { drawPlan, type SimPlan } from './plan.ts';
import { runPlan, type SimResult } from './run.ts';
import { shrinkPlan } from './shrink.ts';
import { RAFT_TARGET } from './targets/raft-member.ts';
import { SERVER_TARGET } from './targets/server-member.ts';
import { playInWorkers, type PlayedSeed, type SeedTask } from './workers.ts';

const USAGE = `npm run sim -- [--seed N] [--seeds N] [--minutes M] [--from N] [--jobs J] [--plan FILE] [--only KINDS] [--stop] [--shrink] [--out FILE]

  --seed N     run this seed
  --seeds N    run N seeds, starting at --from (default 1)
  --minutes M  run seeds for M minutes, starting at --from
  --jobs J     use J processes (default: one for each core)
  --plan FILE  run a written plan instead of a seed
  --only A,B   use these kinds of fault instead of those that the seed would draw
  --raft       run consensus alone, on a state machine of registers
  --stop       start no more seeds after the first failure
  --shrink     make a failing plan shorter and write it to --out (default sim-plan.json)
`;

const { values } = parseArgs({
  options: {
    seed: { type: 'string' },
    seeds: { type: 'string' },
    minutes: { type: 'string' },
    from: { type: 'string', default: '1' },
    jobs: { type: 'string', default: String(availableParallelism()) },
    plan: { type: 'string' },
    raft: { type: 'boolean', default: false },
    only: { type: 'string' },
    stop: { type: 'boolean', default: false },
    shrink: { type: 'boolean', default: false },
    out: { type: 'string', default: 'sim-plan.json' },
    help: { type: 'boolean', default: false },
  },
});

const target = values.raft ? RAFT_TARGET : SERVER_TARGET;
const only = values.only?.split(',');
const unknown = only?.find((kind) => !FAULTS.includes(kind));
if (unknown !== undefined) throw new Error(`unknown kind of fault ${unknown}: use ${FAULTS.join(', ')}`);
const draw = (seed: number): SimPlan =>
  drawPlan(seed, { brokers: !values.raft, ...(only === undefined ? {} : { only }) });

process.on('unhandledRejection', (reason) => {
  console.error('unhandled rejection', reason);
  process.exit(1);
});

/** The plan to run, if the arguments name a single one. */
function onePlan(): SimPlan | null {
  if (values.plan !== undefined) return JSON.parse(readFileSync(values.plan, 'utf8')) as SimPlan;
  return values.seed === undefined ? null : draw(Number(values.seed));
}

function* tasks(): Generator<SeedTask> {
  const from = Number(values.from);
  const untilMs = performance.now() + Number(values.minutes ?? Infinity) * 60_000;
  const count = values.minutes === undefined ? Number(values.seeds ?? 10) : Infinity;
  for (let seed = from; seed < from + count && performance.now() < untilMs; seed++) {
    yield { seed, raft: values.raft, ...(only === undefined ? {} : { only }) };
  }
}

function commit(): string {
  try {
    return execFileSync('git', ['describe', '--always', '--dirty'], { encoding: 'utf8' }).trim();
  } catch {
    return 'unknown';
  }
}

function report(plan: SimPlan, result: SimResult): void {
  console.log(`\nFAILED seed ${plan.seed} at commit ${commit()}`);
  console.log(`  ${plan.members.length} members, faults: ${plan.faults.join(', ')}`);
  console.log(`  settings: ${JSON.stringify(plan.settings)}`);
  console.log(
    `  core ${plan.core.join(' ')}, others ${plan.outsiders}; after ${result.virtualMs} virtual ms`,
  );
  console.log(`  ${result.failure}`);
}

/** The kind of a failure. Numbers and names differ between a plan and its shorter versions. */
function kindOf(failure: string | null): string | null {
  return failure?.split('\n')[0]?.replace(/\bn?\d+\b/g, '#') ?? null;
}

async function shrink(plan: SimPlan, failure: string | null): Promise<void> {
  const kind = kindOf(failure);
  const short = await shrinkPlan(
    plan,
    async (candidate) => kindOf((await runPlan(candidate, target)).failure) === kind,
    (best) => console.log(`  ${best.actions.length} actions, ${best.operations.length} operations`),
  );
  writeFileSync(values.out, `${JSON.stringify(short, null, 1)}\n`);
  report(short, await runPlan(short, target));
  console.log(`  actions: ${JSON.stringify(short.actions)}`);
  console.log(`written to ${values.out}: npm run sim -- --plan ${values.out}`);
}

function reportHeld(seed: number, result: SimResult, tookMs: number): void {
  console.log(
    `seed ${seed} ok: ${Math.round(tookMs)} ms, trace ${result.traceHash}, ${result.acknowledged} answered, ${result.records} records, ` +
      `${result.committed} committed, ${result.leaders} leaders, recovered in ${result.recoveryMs} ms, ` +
      `${Math.round(result.virtualMs / 1_000)} virtual s, ${result.steps} steps, ${result.messages} messages`,
  );
}

/** Runs the plan in this process, with stack traces. */
async function playOne(plan: SimPlan): Promise<number> {
  const begunMs = performance.now();
  const result = await runPlan(plan, target);
  if (result.failure === null) {
    reportHeld(plan.seed, result, performance.now() - begunMs);
    return 0;
  }
  report(plan, result);
  if (values.shrink) await shrink(plan, result.failure);
  return 1;
}

async function playMany(): Promise<number> {
  const begunMs = performance.now();
  let seeds = 0;
  let acknowledged = 0;
  const failed: PlayedSeed[] = [];
  const onPlayed = (played: PlayedSeed): boolean => {
    const { task, result, tookMs } = played;
    seeds++;
    acknowledged += result.acknowledged;
    if (result.failure === null) {
      reportHeld(task.seed, result, tookMs);
      return true;
    }
    failed.push(played);
    report(draw(task.seed), result);
    return !values.stop && !values.shrink;
  };
  const worker = join(import.meta.dirname, 'worker.js');
  await playInWorkers(tasks(), { jobs: Number(values.jobs), worker, onPlayed });
  const seconds = ((performance.now() - begunMs) / 1_000).toFixed(1);
  console.log(`\n${seeds} seeds, ${failed.length} failed, ${acknowledged} operations answered, ${seconds} s`);
  const [first] = failed;
  if (values.shrink && first !== undefined) await shrink(draw(first.task.seed), first.result.failure);
  return failed.length === 0 ? 0 : 1;
}

async function main(): Promise<number> {
  if (values.help) {
    console.log(USAGE);
    return 0;
  }
  const plan = onePlan();
  return plan === null ? playMany() : playOne(plan);
}

process.exitCode = await main();
