import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { EvenkeelError } from '../../../errors.ts';
import { readTextFile } from '../../../platform/encoding/text-file.ts';
import { Paste } from '../../input/paste.ts';
import { nameOf, TOPIC_NAME, without } from '../../model.ts';
import { reassignmentJson } from '../../output/json.ts';
import { PLAN_JSON, readPlanJson } from '../../output/plan-file.ts';
import { DEFAULT_THROTTLE_BYTES, type Move, type Step, type Steps } from '../../steps.ts';
import { invalid } from '../../words.ts';

const BATCH_FILE = /^batch-(\d+)\.json$/;

const id = z.int().min(0);
const BATCH = z.object({
  partitions: z.array(
    z.object({ topic: z.string().regex(TOPIC_NAME), partition: id, replicas: z.array(id).min(1) }),
  ),
});
const CLUSTER = z.object({ brokers: z.array(z.object({ id: z.coerce.number(), drain: z.boolean() })) });

/**
 * Reads the plan in a directory that `kafka plan --out` has written.
 * @throws EvenkeelError `not_found`, `invalid_argument` or `newer_format`
 */
export async function readStoredPlan(directory: string): Promise<Steps> {
  const path = join(directory, PLAN_JSON);
  const hasPlanJson = existsSync(path);
  if (!hasPlanJson && !existsSync(join(directory, 'run.sh')))
    throw new EvenkeelError('not_found', `${directory} has no plan: give the directory of kafka plan --out`);
  const batches = new Map<string, string>();
  for (const file of readdirSync(directory).sort()) {
    const [, number] = BATCH_FILE.exec(file) ?? [];
    if (number !== undefined) batches.set(String(Number(number)), join(directory, file));
  }
  if (!hasPlanJson) return readWithoutPlanJson(directory, batches);
  const plan = readPlanJson(await readTextFile(path), path);
  for (const { name, moves } of plan.steps) {
    const file = batches.get(name);
    if (file !== undefined && reassignmentJson(await readBatch(file)) !== reassignmentJson(moves)) {
      throw invalid(
        `${file} differs from step ${name} of ${PLAN_JSON}, and the run reads only ${PLAN_JSON}. Make your change there, and delete ${file}`,
      );
    }
  }
  return plan;
}

/**
 * Reads a plan of release 0.2.0, which wrote no `plan.json`. Its batch files, their rollbacks and `run.sh`
 * hold the same facts.
 */
async function readWithoutPlanJson(directory: string, batches: ReadonlyMap<string, string>): Promise<Steps> {
  const script = await readTextFile(join(directory, 'run.sh'));
  if (batches.size === 0 || !script.includes('--execute'))
    throw new EvenkeelError('not_found', `${directory} has no ${PLAN_JSON}: make the plan again`);
  const steps: Step[] = [];
  for (const [name, file] of batches) {
    const rollback = file.replace(/\.json$/, '-rollback.json');
    const starts = new Map((await readBatch(rollback)).map((move) => [nameOf(move), move.to]));
    const moves = (await readBatch(file)).map((move): Move => {
      const from = starts.get(nameOf(move));
      if (from === undefined) throw invalid(`${rollback} lacks ${nameOf(move)}, so its start is unknown`);
      return { ...move, from };
    });
    const copies = moves.some(({ from, to }) => without(to, from).length > 0);
    const isUnthrottled = new RegExp(`batch-0*${name}\\.json --execute$`, 'm').test(script);
    steps.push({ name, kind: !copies ? 'reorder' : isUnthrottled ? 'restore' : 'copy', moves });
  }
  const { brokers } = await readJson(join(directory, 'cluster.json'), 'brokers', CLUSTER);
  return {
    steps,
    throttleBytes: Number(/\{THROTTLE:-(\d+)\}/.exec(script)?.[1] ?? DEFAULT_THROTTLE_BYTES),
    removed: brokers.filter(({ drain }) => drain).map((broker) => broker.id),
    demoted: [],
    topics: new Map(steps.flatMap(({ moves }) => moves.map(({ topic }) => [topic, null] as const))),
  };
}

async function readBatch(path: string): Promise<Omit<Move, 'from'>[]> {
  const { partitions } = await readJson(path, 'partitions', BATCH);
  return partitions.map(({ topic, partition, replicas }) => ({ topic, partition, to: replicas }));
}

async function readJson<Schema extends z.ZodType>(
  path: string,
  key: string,
  schema: Schema,
): Promise<z.output<Schema>> {
  const paste = new Paste(await readTextFile(path), path);
  const [document] = paste.documents(key);
  if (document === undefined) throw paste.unrecognised('a file of evenkeel kafka plan');
  return paste.checked(schema, document.value, 'plan JSON');
}
