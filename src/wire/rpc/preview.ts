import * as z from 'zod';
import type { Resource } from '../../../placement/model/index.ts';
import { EvenkeelError } from '../../errors.ts';
import type { Intent, Preview } from '../../node/index.ts';
import type { RpcContext } from './method.ts';
import { conflictRowSchema, waitingRowSchema } from './schemas/plan.ts';
import { counterSchema, layoutSchema, onlyServicesSchema } from './schemas/common.ts';
import { zoneRisksSchema } from './schemas/zones.ts';
import { servicesField } from '../../views/services.ts';

/** The parameters of a write that supports a dry run. */
export const dryRunParams = {
  dryRun: z.boolean().default(false).describe('return the result, or the refusal, and write nothing'),
  price: z.boolean().default(false).describe('with `dryRun`: also return the `price`, which takes a layout'),
};

export type DryRunParams = z.output<z.ZodObject<typeof dryRunParams>>;

/** The field `price` of a result. */
export const previewSchema = z
  .object({
    layout: layoutSchema.nullable().describe('the layout that would follow, with its moves and copies'),
    unplaceable: z
      .array(waitingRowSchema.extend({ count: counterSchema.describe('the shards that it stands for') }))
      .readonly()
      .describe('shards that no broker could serve: the first for each resource and reason'),
    conflicts: z.array(conflictRowSchema).readonly().describe('all conflicts that the cluster would have'),
    zoneRisks: zoneRisksSchema,
    onlyServices: onlyServicesSchema,
  })
  .meta({ id: 'Price' })
  .optional()
  .describe('only if it was asked for, and the change concerns placement');

export type PreviewItem = z.output<typeof previewSchema>;

/** Whether to write nothing. Throws if the caller asks for a price but would get a write. */
export function isDryRun(asked: DryRunParams): boolean {
  if (asked.dryRun || !asked.price) return asked.dryRun;
  throw new EvenkeelError(
    'invalid_argument',
    'only a dry run has a price: give "dryRun" too, or leave "price" out',
    { params: ['dryRun', 'price'] },
  );
}

/** Asks the leader what the changes would cost, if the caller wants to know. */
export async function previewIfAsked(
  context: RpcContext,
  asked: DryRunParams,
  intent: Intent,
): Promise<{ price?: Preview }> {
  if (!asked.price) return {};
  const { state } = context.node;
  const resources = new Map<string, Resource>(state.resources);
  for (const { resource, after } of intent.changes ?? []) if (after !== null) resources.set(resource, after);
  const services = servicesField({ resources, brokers: state.brokers }, [...resources.keys()]);
  return { price: { ...(await context.askLeader('placement.price', intent)), ...services } };
}
