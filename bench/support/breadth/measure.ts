// Takes the figures of the chosen cases on one cluster.
import { cpuUsage } from 'node:process';
import { STAGES, type Case, type Stage } from './cases.ts';
import type { Lab } from './lab.ts';
import { calm, readNode } from './meter.ts';
import { NOTICEABLE_MS, type Sample } from './verdict.ts';

/** The compiler explains no figure above this, and another run would take long. */
const CERTAIN_MS = 2_000;

export interface Choice {
  /** Matches `STAGE: CASE`. */
  readonly cases: RegExp;
  /** The most runs of a case. */
  readonly rounds: number;
  /** Whether the node writes a profile of each run. */
  readonly profiles: boolean;
}

export function titleOf(stage: Stage, { name }: Case): string {
  return `${stage.name}: ${name}`;
}

async function runOnce(lab: Lab, { run, job, plans }: Case, { profiles }: Choice): Promise<Sample> {
  const toggleProfile = (): boolean => profiles && lab.node.child.kill('SIGURG');
  toggleProfile();
  // Two readings, because the first may come before the profiler has started.
  if (profiles) await readNode(lab.node);
  const [before, own] = [await readNode(lab.node), cpuUsage()];
  const answer = await run(lab).catch((error: unknown) => ({ error: String(error) }));
  const { user, system } = cpuUsage(own);
  if (plans) await lab.planned();
  const { cpuMs, turnMs, peakMib } = await (plans ? calm : readNode)(lab.node);
  if (toggleProfile()) await calm(lab.node);
  return { job, nodeMs: cpuMs - before.cpuMs, clientMs: (user + system) / 1_000, turnMs, peakMib, ...answer };
}

/** Repeats a case that costs the node a noticeable time, since a first run also pays for the compiler. */
async function measure(lab: Lab, { before }: Stage, each: Case, choice: Choice): Promise<Sample> {
  const samples: Sample[] = [];
  const least = (figure: 'nodeMs' | 'clientMs' | 'turnMs'): number =>
    Math.min(...samples.map((one) => one[figure]));
  for (;;) {
    if (before) await before(lab).then(() => calm(lab.node));
    const sample = await runOnce(lab, each, choice);
    if (sample.error !== undefined) return sample;
    samples.push(sample);
    if (samples.length >= choice.rounds || sample.nodeMs < NOTICEABLE_MS || sample.nodeMs > CERTAIN_MS) {
      const peakMib = Math.max(...samples.map((one) => one.peakMib));
      return {
        ...sample,
        nodeMs: least('nodeMs'),
        clientMs: least('clientMs'),
        turnMs: least('turnMs'),
        peakMib,
      };
    }
  }
}

async function describeMoves(lab: Lab): Promise<string> {
  const { movesInFlight, waiting } = await lab.call<{
    movesInFlight: number;
    waiting: { reason: string; count: number }[];
  }>('placement.status');
  return [`${movesInFlight} open`, ...waiting.map(({ reason, count }) => `${count} ${reason}`)].join(', ');
}

/** Returns the figures by the title of their case. */
export async function measureAll(lab: Lab, choice: Choice): Promise<Map<string, Sample>> {
  const samples = new Map<string, Sample>();
  for (const stage of STAGES) {
    const isChosen = (each: Case): boolean => choice.cases.test(titleOf(stage, each));
    const { event } = stage;
    const cases = stage.cases.filter(isChosen);
    if (cases.length === 0 && !(event && isChosen(event))) continue;
    await calm(lab.node);
    if (event) samples.set(titleOf(stage, event), await runOnce(lab, { ...event, plans: true }, choice));
    console.error(`  ${stage.name} (moves: ${await describeMoves(lab)})`);
    for (const each of cases) samples.set(titleOf(stage, each), await measure(lab, stage, each, choice));
  }
  return samples;
}
