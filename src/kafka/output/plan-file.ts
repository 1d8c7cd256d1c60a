import { z } from 'zod';
import { newerFormat } from '../../errors.ts';
import { Paste } from '../input/paste.ts';
import { nameOf, TOPIC_NAME } from '../model.ts';
import { STEP_KINDS, type Steps } from '../steps.ts';
import { invalid } from '../words.ts';
import { listsJson } from './json.ts';

export const PLAN_JSON = 'plan.json';
/** Format 2 adds `capacity`. A plan without it keeps format 1, so that earlier releases can run it. */
const FORMAT = 2;

const id = z.int().min(0);
const topic = z.string().regex(TOPIC_NAME);
const replicas = z
  .array(id)
  .min(1)
  .refine((ids) => new Set(ids).size === ids.length, 'a broker is listed twice');
const DOCUMENT = z.object({
  throttleBytes: z.int().min(1),
  removed: z.array(id),
  demoted: z.array(id),
  capacity: z.array(z.object({ broker: id, bytes: z.number().min(0) })).optional(),
  steps: z.array(z.object({ name: z.string(), kind: z.enum(STEP_KINDS) })),
  moves: z.array(z.object({ step: z.string(), topic, partition: id, from: replicas, to: replicas })),
  topics: z.array(z.object({ name: topic, id: z.string().nullable() })),
});

/** Returns the text of `plan.json`. */
export function planJson({ steps, topics, capacity, ...rest }: Steps): string {
  return listsJson({
    format: capacity === undefined ? 1 : FORMAT,
    ...rest,
    ...(capacity && { capacity: [...capacity].map(([broker, bytes]) => ({ broker, bytes })) }),
    steps: steps.map(({ name, kind }) => ({ name, kind })),
    moves: steps.flatMap(({ name, moves }) => moves.map((move) => ({ step: name, ...move }))),
    topics: [...topics].map(([name, topicId]) => ({ name, id: topicId })),
  });
}

/**
 * Reads `plan.json`.
 * @throws EvenkeelError `invalid_argument` or `newer_format`
 */
export function readPlanJson(text: string, source: string): Steps {
  const paste = new Paste(text, source);
  const [document] = paste.documents('format');
  if (document === undefined) throw paste.unrecognised('a plan of evenkeel kafka plan');
  const { format } = paste.checked(z.object({ format: id }), document.value, 'plan JSON');
  if (format > FORMAT) throw newerFormat(source, format, FORMAT);
  const { steps, moves, topics, capacity, ...rest } = paste.checked(DOCUMENT, document.value, 'plan JSON');
  const twice = [...Map.groupBy(moves, nameOf)].find(([, own]) => own.length > 1);
  if (twice !== undefined) throw invalid(`${source} moves ${twice[0]} twice`);
  const byStep = Map.groupBy(moves, ({ step }) => step);
  const names = new Set(steps.map(({ name }) => name));
  const unlisted = byStep.keys().find((name) => !names.has(name));
  if (unlisted !== undefined) throw invalid(`${source} has moves of step ${unlisted}, but no such step`);
  return {
    ...rest,
    ...(capacity && { capacity: new Map(capacity.map(({ broker, bytes }) => [broker, bytes])) }),
    steps: steps.map((step) => ({
      ...step,
      moves: (byStep.get(step.name) ?? []).map(({ step: _name, ...move }) => move),
    })),
    topics: new Map(topics.map((each) => [each.name, each.id])),
  };
}
