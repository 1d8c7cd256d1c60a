import * as z from 'zod';
import { hasReached } from '../../../../placement/model/features.ts';
import { EvenkeelError } from '../../../errors.ts';
import {
  commonVersion,
  holdsAt,
  nextHold,
  obstacles,
  surveyVersions,
  type Survey,
} from '../../../node/index.ts';
import { hasNarrowEpochs } from '../../../state/index.ts';
import { defineRead, defineWrite, type RpcContext } from '../method.ts';
import { counterSchema } from '../schemas/common.ts';
import { MEMBER_TIMEOUT_MS } from '../../../health/index.ts';

const memberRow = z.object({
  id: z.string().describe('the id of the member'),
  release: z.string().nullable().describe('the release that it runs; `null` if it did not answer'),
  speaks: z
    .object({ min: counterSchema.describe('the lowest'), max: counterSchema.describe('the highest') })
    .nullable()
    .describe('the cluster versions that it can work at; `null` if it did not answer'),
});

const answer = {
  version: counterSchema.describe('the version of the cluster'),
  held: z.boolean().describe('whether an operator keeps it from rising by itself'),
  narrowEpochs: z
    .literal(true)
    .optional()
    .describe('present while epochs stay small, until an operator calls `cluster.epochs.widen`'),
  possible: counterSchema
    .nullable()
    .describe('the highest version that every member speaks; `null` if one did not answer'),
  members: z.array(memberRow).describe('all members, learners too, sorted by id'),
};

function survey(context: RpcContext, hold?: Survey['hold']): Promise<Survey> {
  return surveyVersions(context.node, Math.min(MEMBER_TIMEOUT_MS, context.remainingMs()), hold);
}

function buildAnswer({ node }: RpcContext, found: Survey): z.output<z.ZodObject<typeof answer>> {
  const version = node.state.clusterVersion;
  return {
    version,
    held: holdsAt(found.hold, version),
    ...(hasNarrowEpochs(node.state) && { narrowEpochs: true }),
    possible: commonVersion(found),
    members: [...found.members],
  };
}

/**
 * Tells the members to hold the cluster at its current version, or to release the hold. Members that are away
 * learn it from the others.
 */
async function setHold(context: RpcContext, held: boolean): Promise<ReturnType<typeof buildAnswer>> {
  const { node, clock } = context;
  await context.catchUp();
  const version = node.state.clusterVersion;
  const hold = nextHold((await survey(context)).hold, { version, held }, clock.wallNow());
  const found = await survey(context, hold);
  if (found.hold.serial < hold.serial)
    throw new EvenkeelError('unavailable', 'no member could store the change: check their disks');
  await context.catchUp();
  if (held && hasReached(node.state, version + 1))
    throw new EvenkeelError('conflict', `the cluster has just risen to version ${node.state.clusterVersion}`);
  return buildAnswer(context, found);
}

const show = defineRead({
  role: 'view',
  name: 'cluster.version',
  summary: 'Returns the version of the cluster, and the versions that each member speaks',
  params: {},
  answer,
  http: { verb: 'GET', path: '/cluster/version' },
  handler: async (context) => buildAnswer(context, await survey(context)),
});

const hold = defineWrite({
  role: 'admin',
  name: 'cluster.version.hold',
  summary: 'Keeps the version of the cluster from rising by itself, so that members can go back',
  params: {},
  answer,
  http: { verb: 'POST', path: '/cluster/version/hold' },
  handler: (context) => setHold(context, true),
});

const release = defineWrite({
  role: 'admin',
  name: 'cluster.version.release',
  summary: 'Ends the hold: the version rises as soon as every member can follow',
  params: {},
  answer,
  http: { verb: 'POST', path: '/cluster/version/release' },
  handler: (context) => setHold(context, false),
});

const raise = defineWrite({
  role: 'admin',
  name: 'cluster.version.raise',
  summary: 'Raises the version of the cluster to the highest that every member speaks, even during a hold',
  params: {},
  answer,
  http: { verb: 'POST', path: '/cluster/version/raise' },
  async handler(context) {
    const { node } = context;
    await context.catchUp();
    const found = await survey(context);
    const from = node.state.clusterVersion;
    const to = commonVersion(found) ?? from;
    if (to > from) {
      await context.propose({ type: 'raiseVersion', to });
      await context.catchUp();
    } else if (found.members.some(({ speaks }) => speaks !== null && speaks.max > from)) {
      const why = obstacles(found, from).join('; ');
      throw new EvenkeelError('refused', `the cluster stays at version ${from}: ${why}`);
    }
    return buildAnswer(context, found);
  },
});

export const VERSION_METHODS = [show, hold, release, raise];
