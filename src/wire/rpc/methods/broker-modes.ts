import { z } from 'zod';
import {
  DEFAULT_MODE_MS,
  inOrder,
  modeChangeFields,
  overrideFields,
  type Mode,
} from '../../../../placement/index.ts';
import { MAX_MODE_REASON_BYTES } from '../../../command/index.ts';
import { defineWrite, type Answer, type RpcContext } from '../method.ts';
import { labelPatchSchema, overrideSchema } from '../schemas.ts';
import { byId } from './broker.ts';

const { min, max } = modeChangeFields.forMs;

const beginParams = (mode: keyof typeof DEFAULT_MODE_MS) => ({
  ...byId,
  forMs: z
    .int()
    .min(min)
    .max(max)
    .default(DEFAULT_MODE_MS[mode])
    .describe('how long it lasts from now, even if it is on already'),
  reason: z
    .string()
    .min(1)
    .max(MAX_MODE_REASON_BYTES)
    .optional()
    .describe(`why, for people; at most ${MAX_MODE_REASON_BYTES} bytes`),
});

const answer = { wasOn: z.boolean().describe('whether the broker was in this mode before the call') };

/** Without `forMs` the mode ends. */
async function setMode(
  context: RpcContext,
  mode: Mode,
  { id, forMs, reason = '' }: { id: string; forMs?: number; reason?: string | undefined },
): Promise<Answer> {
  const { revision, value } = await context.propose({
    type: 'setMode',
    broker: id,
    mode,
    forMs: forMs ?? null,
    reason,
  });
  return { revision, ...(value as { wasOn: boolean }) };
}

const maintenance = defineWrite({
  role: 'operate',
  name: 'broker.maintenance',
  summary:
    'Hands the leaderships of a broker to copies in sync for a time, and keeps its copies even if it is down',
  params: beginParams('maintenance'),
  answer,
  http: { verb: 'POST', path: '/brokers/{id}/maintenance' },
  handler: (context, params) => setMode(context, 'maintenance', params),
});

const endMaintenance = defineWrite({
  role: 'operate',
  name: 'broker.endMaintenance',
  summary: 'Ends maintenance, so that the broker gets leaderships back',
  params: byId,
  answer,
  http: { verb: 'DELETE', path: '/brokers/{id}/maintenance' },
  handler: (context, params) => setMode(context, 'maintenance', params),
});

const cordon = defineWrite({
  role: 'operate',
  name: 'broker.cordon',
  summary: 'Gives a broker nothing new for a time, and leaves it what it has',
  params: beginParams('cordon'),
  answer,
  http: { verb: 'POST', path: '/brokers/{id}/cordon' },
  handler: (context, params) => setMode(context, 'cordon', params),
});

const uncordon = defineWrite({
  role: 'operate',
  name: 'broker.uncordon',
  summary: 'Ends a cordon, so that the broker gets shards again',
  params: byId,
  answer,
  http: { verb: 'POST', path: '/brokers/{id}/uncordon' },
  handler: (context, params) => setMode(context, 'cordon', params),
});

const undamp = defineWrite({
  role: 'operate',
  name: 'broker.undamp',
  summary: 'Ends the quiet time of a broker that went down too often, and forgets these downs',
  params: byId,
  answer,
  http: { verb: 'POST', path: '/brokers/{id}/undamp' },
  handler: (context, params) => setMode(context, 'damping', params),
});

const changeIn = inOrder(overrideFields);

const set = defineWrite({
  role: 'operate',
  name: 'broker.set',
  summary: 'Overrides settings that a broker registers with, until they are unset',
  params: {
    ...byId,
    ...overrideSchema.shape,
    labels: labelPatchSchema.describe(overrideFields.labels.meaning).exactOptional(),
  },
  answer: {},
  http: { verb: 'PATCH', path: '/brokers/{id}' },
  async handler(context, params) {
    const { revision } = await context.propose({
      type: 'overrideBroker',
      broker: params.id,
      change: changeIn(params),
    });
    return { revision };
  },
});

export const BROKER_MODE_METHODS = [maintenance, endMaintenance, cordon, uncordon, undamp, set];
