/** This file has the fields that only clients of release 0.0.0 send or read. */
import * as z from 'zod';
import { wholePolicy, type OlderPolicy } from '../../../../placement/model/index.ts';
import { assignmentRowSchema, counterSchema, policySchema } from './common.ts';

/** Converts an object before it is checked. The published schema stays the same. */
function converting<S extends z.ZodObject>(
  schema: S,
  convert: (given: z.input<S>) => object,
): z.ZodType<z.output<S>, z.input<S>> {
  const isObject = (given: unknown): boolean =>
    typeof given === 'object' && given !== null && !Array.isArray(given);
  return z.preprocess((given: z.input<S>) => (isObject(given) ? convert(given) : given), schema);
}

/** An assignment of `import.part`. Its `moved` is ignored. */
export const importedAssignmentSchema = converting(assignmentRowSchema, (given: object) => {
  if (!('moved' in given)) return given;
  const { moved: _moved, ...row } = given;
  return row;
});

/** The policy of `import.commit`. The newer keys have defaults. */
export const importedPolicySchema = converting(policySchema, (given) => wholePolicy(given as OlderPolicy));

/** The deprecated fields in the `offsets` of `shard.explain`. */
export const deprecatedOffsetFields = {
  destination: z.string().nullable().optional().describe('deprecated: identifies the move in flight'),
  destinationOffset: counterSchema.optional().describe('deprecated: use `followers`'),
  progressAtMs: z.number().optional().describe('deprecated: when the destination last made progress'),
};
