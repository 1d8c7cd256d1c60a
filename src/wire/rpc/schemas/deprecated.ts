/** Fields that only clients of release 3a7cf9e send or read. */
import * as z from 'zod';
import { counterSchema } from './common.ts';

/** In an assignment of `import.part`. */
export const deprecatedAssignmentFields = {
  moved: z.unknown().optional().describe('deprecated and ignored'),
};

/** In the `offsets` of `shard.explain`. */
export const deprecatedOffsetFields = {
  destination: z.string().nullable().optional().describe('deprecated: identifies the move in flight'),
  destinationOffset: counterSchema.optional().describe('deprecated: use `followers`'),
  progressAtMs: z.number().optional().describe('deprecated: when the destination last made progress'),
};
