import * as z from 'zod';
import type { CatchUp } from '../../../node/index.ts';
import { counterSchema, idSchema } from './common.ts';

export const catchUpSchema = z
  .object({
    broker: idSchema.describe('the broker whose copy is out of sync'),
    recordsLeft: counterSchema.describe('how many records the copy lacks'),
    copiedPerSecond: z
      .number()
      .nullable()
      .describe('records a second that it has received lately; `null` until measured'),
    appendedPerSecond: z
      .number()
      .nullable()
      .describe('records a second that its leader has appended meanwhile'),
    timeLeftMs: z.number().nullable().describe('how long it needs at these rates; `null` unless it gains'),
  })
  .meta({ id: 'CatchUp' }) satisfies z.ZodType<CatchUp>;
