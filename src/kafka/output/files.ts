import { bytesText } from '../../platform/text/byte-sizes.ts';
import type { Partition, Replicas } from '../model.ts';
import { inChunks } from '../plan/batches.ts';
import { costOf, lacksSize, type Change } from '../plan/change.ts';
import type { Plan } from '../plan/plan.ts';
import { counted } from '../words.ts';
import { clusterFileOf } from './cluster-file.ts';
import { scriptOf, type ScriptStep } from './script.ts';

export const DEFAULT_THROTTLE_BYTES = 50_000_000;

/** Matches the name of every file that a plan may have. */
export const PLAN_FILE =
  /^(?:(?:final|cluster|elect-\d+|batch-\d+(?:-rollback)?(?:-elect)?)\.json|(?:run|rollback)\.sh)$/;

/**
 * Returns the text of each file by its name, with `run.sh` last. Kafka refuses an empty reassignment, so a plan
 * without changes has no `final.json`.
 * @param throttleBytes a second, for each broker
 */
export function filesOf(plan: Plan, throttleBytes = DEFAULT_THROTTLE_BYTES): Map<string, string> {
  const { batches, changes, sizes } = plan;
  const files = new Map([['cluster.json', listsJson(clusterFileOf(plan))]]);
  if (changes.length > 0) files.set('final.json', reassignmentJson(changes));
  const numbered = (i: number): string =>
    String(i + 1).padStart(Math.max(3, String(batches.length).length), '0');
  const stepOf = (i: number, own: readonly Change[], suffix: '' | '-rollback'): ScriptStep => {
    const stem = `batch-${numbered(i)}${suffix}`;
    files.set(`${stem}.json`, reassignmentJson(own));
    files.set(`${stem}-elect.json`, electionJson(own.map(({ partition }) => partition)));
    const { partitions, copies, bytes } = costOf(own, sizes);
    const isThrottled = copies > 0 && (suffix === '-rollback' || batches[i]!.kind !== 'restore');
    const atLeast = own.some((change) => lacksSize(change, sizes)) ? 'at least ' : '';
    const facts = [
      counted(partitions, 'partition'),
      counted(copies, 'copy', 'copies'),
      ...(bytes === null || copies === 0 ? [] : [atLeast + bytesText(bytes)]),
      ...(copies > 0 && !isThrottled ? ['no throttle, because a broker is down'] : []),
    ];
    return {
      name: String(i + 1),
      title: `${suffix === '' ? 'batch' : 'rollback of batch'} ${i + 1} of ${batches.length}: ${facts.join(', ')}`,
      reassignment: { file: `${stem}.json`, partitions, isThrottled },
      electionFile: `${stem}-elect.json`,
    };
  };
  const elections = inChunks(plan.elections).map((partitions, i): ScriptStep => {
    const electionFile = `elect-${numbered(i)}.json`;
    files.set(electionFile, electionJson(partitions));
    const title = `preferred leaders of ${counted(partitions.length, 'partition')} whose replicas stay`;
    return { name: `elect-${i + 1}`, title, reassignment: null, electionFile };
  });
  const forward = [...elections, ...batches.map((batch, i) => stepOf(i, batch.changes, ''))];
  const back = batches.map((batch, i) => stepOf(i, batch.changes.map(reversed), '-rollback')).reverse();
  const scripts = [
    {
      file: 'rollback.sh',
      steps: back,
      purpose: 'Restores the replicas from before the plan, the last batch first.',
    },
    {
      file: 'run.sh',
      steps: forward,
      purpose: 'Runs the plan. Each batch is reassigned, verified, and then elected.',
    },
  ];
  for (const { file, steps, purpose } of scripts)
    if (steps.length > 0) files.set(file, scriptOf(steps, { file, purpose, throttleBytes }));
  return files;
}

function reversed({ partition, to }: Change): Change {
  return { partition: { ...partition, replicas: to }, to: partition.replicas };
}

/** Without `log_dirs`, a replica that stays keeps its directory, and the broker chooses one for a new replica. */
function reassignmentJson(changes: readonly Change[]): string {
  const rowOf = ({ topic, partition }: Partition, replicas: Replicas): object => ({
    topic,
    partition,
    replicas,
  });
  return listsJson({ version: 1, partitions: changes.map(({ partition, to }) => rowOf(partition, to)) });
}

/** It names every partition of its batch, since leaders may change meanwhile. Kafka skips those that need no election. */
function electionJson(partitions: readonly Partition[]): string {
  return listsJson({ partitions: partitions.map(({ topic, partition }) => ({ topic, partition })) });
}

/** JSON with a line for each item of a list, which suits `grep` and `diff`. */
function listsJson(document: object): string {
  const fields = Object.entries(document).map(([key, value]: [string, unknown]) => {
    const text = Array.isArray(value)
      ? `[\n${value.map((item) => JSON.stringify(item)).join(',\n')}\n]`
      : JSON.stringify(value);
    return `"${key}":${text}`;
  });
  return `{${fields.join(',')}}\n`;
}
