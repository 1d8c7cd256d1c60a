import * as z from 'zod';
import {
  assignmentFields,
  brokerFields,
  causeFields,
  KINDS,
  layoutFields,
  moveFields,
  wantedResourceFields,
  overrideFields,
  policyFields,
  resourceFields,
  resourceSettings,
  stepFields,
  stopFields,
} from '../../../../placement/model/index.ts';
import { historyEventFields, importedBrokerFields, importedResourceFields } from '../../../state/index.ts';
import { inputSchemas, rowSchema, type ValueSchemas } from '../../../cluster-file/index.ts';
import {
  idProblem,
  MAX_LABELS_BYTES,
  parseResource,
  parseShard,
  quote,
  resourceNameProblem,
  selectorProblem,
} from '../../../command/index.ts';

/** A string for which `problem` returns `null`. */
function checkedString(problem: (text: string) => string | null, base = z.string()): z.ZodString {
  return base.check((context) => {
    const message = problem(context.value);
    if (message !== null) context.issues.push({ code: 'custom', message, input: context.value });
  });
}

/** The id of a broker, zone or node. */
export const idSchema = checkedString((id) => idProblem('id', id));
export const kindSchema = z.enum(KINDS);
export const nameSchema = checkedString(resourceNameProblem);

const withKind = (name: string): string => (name.includes(':') ? name : `stream:${name}`);
/** A shard such as `stream:orders/3`. Without a kind it belongs to a stream; the output always has the kind. */
export const shardSchema = checkedString((shard) =>
  parseShard(withKind(shard)) === null
    ? `${quote(shard)} is not a shard: write its resource and its number, as in orders/3 or cache:kv/0`
    : null,
)
  .overwrite(withKind)
  .describe('the shard, as in `stream:orders/3`');
/** The key of a resource, such as `cache:kv`. Without a kind it is a stream. */
export const resourceKeySchema = checkedString(resourceKeyProblem).overwrite(withKind);

const MAX_LIST_CHARS = 8_192;
/** Resources in one string with commas, as the query of a URL can carry them. */
export const resourceKeysSchema = checkedString(
  (keys) =>
    keys
      .split(',')
      .map(resourceKeyProblem)
      .find((problem) => problem !== null) ?? null,
  z.string().max(MAX_LIST_CHARS, { abort: true }),
).overwrite((keys) => keys.split(',').map(withKind).join());

function resourceKeyProblem(key: string): string | null {
  return parseResource(key) === null
    ? `${quote(key)} is not a resource: write its name, as in orders or cache:kv`
    : null;
}
export const selectorSchema = checkedString(selectorProblem).describe(
  'only resources whose labels meet every term, as in `team=web,env!=test,backup,!legacy`',
);
const withinLimits = ({ min, max }: { min: number; max: number }): z.ZodInt => z.int().min(min).max(max);
export const counterSchema = z.int().min(0);
export const nowSchema = counterSchema
  .nullable()
  .describe('cluster time, ms, to compute ages from; `null` without a Raft leader');
export const generationSchema = z.int().min(1);

const fitsLabels = (labels: object): boolean => Buffer.byteLength(JSON.stringify(labels)) <= MAX_LABELS_BYTES;
const LABELS_RULE = `labels must have at most ${MAX_LABELS_BYTES} bytes as JSON`;
export const labelsSchema = z.record(z.string().min(1), z.string()).refine(fitsLabels, LABELS_RULE);
/** By label: its new value; `null` removes the label. */
export const labelPatchSchema = z
  .record(z.string().min(1), z.string().nullable())
  .refine(fitsLabels, LABELS_RULE);

const VALUES: ValueSchemas = {
  id: idSchema,
  resourceName: nameSchema,
  shard: shardSchema,
  map: labelsSchema,
  integer: withinLimits,
  record: (table) => rowSchema(table, VALUES),
};

/** The rows of the cluster file, every field present. */
export const moveRowSchema = rowSchema(moveFields, VALUES);
export const assignmentRowSchema = rowSchema(assignmentFields, VALUES).meta({ id: 'Assignment' });
export const brokerRowSchema = rowSchema(brokerFields, VALUES).meta({ id: 'Broker' });
export const overrideSchema = rowSchema(overrideFields, VALUES);
export const resourceRowSchema = rowSchema(resourceFields, VALUES).meta({ id: 'Resource' });
export const importedBrokerSchema = rowSchema(importedBrokerFields, VALUES);
export const importedResourceSchema = rowSchema(importedResourceFields, VALUES);
export const policySchema = rowSchema(policyFields, VALUES).meta({ id: 'Policy' });
export const layoutSchema = rowSchema(layoutFields, VALUES).meta({ id: 'Layout' });
export const causesSchema = z
  .array(rowSchema(causeFields, VALUES))
  .readonly()
  .describe('the events, at most three of a kind');
export const stepRowSchema = rowSchema(stepFields, VALUES);
export const historyRowSchema = rowSchema(historyEventFields, VALUES).meta({ id: 'HistoryEvent' });

/** The parameters that create a resource. */
export const newResourceParams = inputSchemas(wantedResourceFields, VALUES);
export const resourcePatchParams = {
  ...rowSchema(resourceSettings, VALUES).partial().shape,
  labels: labelPatchSchema.optional().describe('labels to set; `null` removes one'),
};
export const stopSchema = rowSchema(stopFields, VALUES).meta({ id: 'Stop' });
export const stoppedMovesSchema = stopSchema.extend({
  needed: counterSchema.describe('the moves of drains and re-replication that wait for its end'),
  optional: counterSchema.describe('the other moves that wait for its end'),
});

export const onlyServicesSchema = z
  .literal(true)
  .optional()
  .describe(
    'present if the answer is only about services, whose brokers are workers and whose leaders are owners',
  );
