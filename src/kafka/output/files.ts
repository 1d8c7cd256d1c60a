import type { Partition, Replicas } from '../model.ts';
import { inChunks } from '../plan/batches.ts';
import type { Plan } from '../plan/plan.ts';
import { DEFAULT_THROTTLE_BYTES, reversed, type Move, type Step, type Steps } from '../steps.ts';
import { toClusterFile } from './cluster-file.ts';
import { electionJson, listsJson, reassignmentJson } from './json.ts';
import { PLAN_JSON, planJson } from './plan-file.ts';
import { renderScript, type Launcher } from './script.ts';

/**
 * The most steps for which files for Kafka's tools are written by default. Each batch adds four files, so a
 * longer plan gets them only on request.
 */
export const MOST_STEPS_WITH_FILES = 25;

/** Matches the name of every file that a plan may have. */
export const PLAN_FILE =
  /^(?:(?:plan|final|cluster|elect-\d+|batch-\d+(?:-rollback)?(?:-elect)?)\.json|(?:run|rollback)\.sh)$/;

export interface FileOptions {
  /** The bytes that each broker may spend on copies in a second. */
  readonly throttleBytes?: number | undefined;
  /** Whether every step gets files for Kafka's tools, however long the plan is. */
  readonly batchFiles?: boolean | undefined;
  readonly launcher?: Launcher | undefined;
}

/**
 * Returns the text of each file by its name, with `run.sh` last. Kafka refuses an empty reassignment, so a plan
 * without changes has no `final.json`.
 */
export function renderFiles(plan: Plan, options: FileOptions = {}): Map<string, string> {
  const { throttleBytes = DEFAULT_THROTTLE_BYTES, batchFiles = false, launcher } = options;
  const stored: Steps = {
    throttleBytes,
    removed: [...plan.brokers.removed].sort((a, b) => a - b),
    demoted: [...plan.brokers.demoted].sort((a, b) => a - b),
    steps: buildSteps(plan),
    ...(plan.capacity.size > 0 && { capacity: plan.capacity }),
    topics: new Map(plan.listing.topics.map(({ name, id }) => [name, id])),
  };
  const { steps } = stored;
  const files = new Map([
    ['cluster.json', listsJson(toClusterFile(plan))],
    [PLAN_JSON, planJson(stored)],
    ...(batchFiles || steps.length <= MOST_STEPS_WITH_FILES ? renderStepFiles(steps) : []),
  ]);
  if (plan.changes.length > 0) {
    files.set('final.json', reassignmentJson(plan.changes.map(({ partition, to }) => moveOf(partition, to))));
    files.set('rollback.sh', renderScript('rollback.sh', launcher));
  }
  if (steps.length > 0) files.set('run.sh', renderScript('run.sh', launcher));
  return files;
}

/**
 * Returns the steps in running order: repairs, then elections, then the other batches. Elections come early
 * because they are quick.
 */
function buildSteps({ batches, elections }: Plan): Step[] {
  const reassigning = batches.map(({ kind, changes }, i): Step => ({
    name: String(i + 1),
    kind,
    moves: changes.map(({ partition, to }) => moveOf(partition, to)),
  }));
  const electing = inChunks(elections).map((partitions, i): Step => ({
    name: `elect-${i + 1}`,
    kind: 'election',
    moves: partitions.map((partition) => moveOf(partition, partition.replicas)),
  }));
  return reassigning.toSpliced(batches.findLastIndex(({ need }) => need === 'repair') + 1, 0, ...electing);
}

function moveOf({ topic, partition, replicas }: Partition, to: Replicas): Move {
  return { topic, partition, from: replicas, to };
}

/** The files with which an operator runs the steps by hand. An election file names every partition of its batch. */
function renderStepFiles(steps: readonly Step[]): (readonly [name: string, text: string])[] {
  const digits = Math.max(3, String(steps.filter(({ kind }) => kind !== 'election').length).length);
  return steps.flatMap(({ name, kind, moves }): [string, string][] => {
    const number = name.replace('elect-', '').padStart(digits, '0');
    const election = electionJson(moves);
    if (kind === 'election') return [[`elect-${number}.json`, election]];
    return [
      [`batch-${number}.json`, reassignmentJson(moves)],
      [`batch-${number}-elect.json`, election],
      [`batch-${number}-rollback.json`, reassignmentJson(moves.map(reversed))],
      [`batch-${number}-rollback-elect.json`, election],
    ];
  });
}
