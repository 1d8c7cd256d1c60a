import * as z from 'zod';
import {
  DEFAULT_MODE_MS,
  inOrder,
  MODE_ENDS,
  modeChangeFields,
  overrideFields,
  withOverride,
  type Mode,
} from '../../../../placement/model/index.ts';
import { commandProblem, labelsProblem, MAX_MODE_REASON_BYTES } from '../../../command/index.ts';
import { EvenkeelError, notFound } from '../../../errors.ts';
import { defineWrite, type MethodResult, type RpcContext } from '../method.ts';
import { dryRunParams, isDryRun, previewIfAsked, previewSchema } from '../preview.ts';
import { labelPatchSchema, overrideSchema } from '../schemas/common.ts';
import { byId } from './broker.ts';

type OperatorMode = keyof typeof DEFAULT_MODE_MS;

const { min, max } = modeChangeFields.forMs;

const beginParams = (mode: OperatorMode) => ({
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

/** Turns a mode of a broker on for `forMs`, or off if `forMs` is not given. */
async function setMode(
  context: RpcContext,
  mode: Mode,
  { id, forMs, reason = '' }: { id: string; forMs?: number; reason?: string | undefined },
): Promise<MethodResult> {
  const { revision, value } = await context.propose({
    type: 'setMode',
    broker: id,
    mode,
    forMs: forMs ?? null,
    reason,
  });
  return { revision, ...(value as { wasOn: boolean }) };
}

function beginning<M extends OperatorMode>(mode: M, summary: string) {
  return defineWrite({
    role: 'operate',
    name: `broker.${mode}` as const,
    summary,
    params: beginParams(mode),
    answer,
    http: { verb: 'POST', path: `/brokers/{id}/${mode}` },
    handler: (context, params) => setMode(context, mode, params),
  });
}

function ending<M extends Mode>(mode: M, summary: string) {
  const verb = MODE_ENDS[mode];
  return defineWrite({
    role: 'operate',
    name: `broker.${verb}` as const,
    summary,
    params: byId,
    answer,
    http:
      mode === 'maintenance'
        ? { verb: 'DELETE', path: '/brokers/{id}/maintenance' }
        : { verb: 'POST', path: `/brokers/{id}/${verb}` },
    handler: (context, params) => setMode(context, mode, params),
  });
}

const changeIn = inOrder(overrideFields);

const set = defineWrite({
  role: 'operate',
  name: 'broker.set',
  summary: 'Overrides settings that a broker registers with, until they are unset',
  params: {
    ...byId,
    ...overrideSchema.shape,
    labels: labelPatchSchema.describe(overrideFields.labels.meaning).exactOptional(),
    ...dryRunParams,
  },
  answer: { price: previewSchema },
  http: { verb: 'PATCH', path: '/brokers/{id}' },
  async handler(context, params) {
    const command = { type: 'overrideBroker', broker: params.id, change: changeIn(params) } as const;
    if (!isDryRun(params)) return { revision: (await context.propose(command)).revision };
    await context.catchUp();
    await context.admitLarge();
    const row = context.node.state.brokers.get(params.id);
    if (row === undefined) throw notFound('broker', params.id);
    const broker = withOverride(row, command.change);
    const problem = commandProblem(command) ?? labelsProblem(`broker ${row.id}`, broker.labels);
    if (problem !== null) throw new EvenkeelError(problem.code, problem.message);
    return previewIfAsked(context, params, { broker });
  },
});

export const BROKER_MODE_METHODS = [
  beginning(
    'maintenance',
    'Hands the leaderships of a broker to copies in sync for a time, and keeps its copies even if it is down',
  ),
  ending('maintenance', 'Ends maintenance, so that the broker gets its leaderships back'),
  beginning('cordon', 'Gives a broker nothing new for a time, and leaves it what it has'),
  ending('cordon', 'Ends a cordon, so that the broker gets shards again'),
  ending('damping', 'Ends the quiet time of a broker that went down too often, and forgets these downs'),
  set,
];
