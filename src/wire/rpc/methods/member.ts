import * as z from 'zod';
import { askForChange, type MemberChange } from '../../../node/index.ts';
import { parseAddress } from '../../../platform/net/address.ts';
import { defineRead, defineWrite, type MethodResult, type RpcContext } from '../method.ts';
import { counterSchema, idSchema } from '../schemas/common.ts';

export const configuredSchema = z
  .object({
    id: z.string().describe('the id of the member'),
    address: z.string().describe('its peer address'),
    directory: z.string().describe('the id of its data directory'),
    voter: z.boolean().describe('whether it counts towards the quorum'),
  })
  .meta({ id: 'Member' });
export const applicantSchema = z
  .object({
    id: z.string().describe('the id of the node'),
    address: z.string().describe('its peer address'),
    directory: z.string().describe('the id of its data directory'),
    isMember: z.boolean().describe('whether a member has this id: then it has lost its data directory'),
    waitingMs: counterSchema.describe('how long it has waited'),
  })
  .meta({ id: 'Applicant' });
const addressSchema = z
  .string()
  .refine((text) => (parseAddress(text)?.port ?? 0) > 0, 'it must be host:port, as in 10.0.0.4:7501')
  .describe('its peer address, `host:port`');
const memberId = idSchema.describe('the id of the node');
const changedSchema = {
  id: memberId,
  changed: z.boolean().describe('false if the group was like that already'),
  warning: z.string().nullable().describe('a risk of the new configuration, for people'),
};

const list = defineRead({
  role: 'view',
  name: 'member.list',
  summary: 'Returns the members in the Raft configuration, and the nodes that wait to become members',
  params: {},
  answer: {
    items: z.array(configuredSchema).describe('the members, sorted by id'),
    applicants: z.array(applicantSchema).describe('nodes that wait to become members'),
  },
  http: { verb: 'GET', path: '/members' },
  handler: ({ node }) => {
    const { members, applicants } = node.raftStatus();
    return { items: members, applicants };
  },
});

const add = defineWrite({
  role: 'admin',
  name: 'member.add',
  summary:
    'Adds a node that runs and waits, as a learner; with `promote` it becomes a voter once it has caught up',
  params: {
    id: memberId,
    address: addressSchema.optional(),
    promote: z.boolean().default(false).describe('make it a voter once it has caught up'),
  },
  answer: changedSchema,
  http: { verb: 'POST', path: '/members' },
  handler: (context, { id, address = null, promote }) =>
    change(context, { action: 'add', id, address, promote }),
});

const promote = defineWrite({
  role: 'admin',
  name: 'member.promote',
  summary: 'Makes a voter of a learner that has caught up',
  params: { id: memberId },
  answer: changedSchema,
  http: { verb: 'POST', path: '/members/{id}/promote' },
  handler: (context, { id }) => change(context, { action: 'promote', id }),
});

const remove = defineWrite({
  role: 'admin',
  name: 'member.remove',
  summary: 'Removes a member; a leader hands over first',
  params: { id: memberId },
  answer: changedSchema,
  http: { verb: 'DELETE', path: '/members/{id}' },
  handler: (context, { id }) => change(context, { action: 'remove', id }),
});

const replace = defineWrite({
  role: 'admin',
  name: 'member.replace',
  summary: 'Takes back a member that lost its data directory and waits with an empty one',
  params: { id: memberId },
  answer: changedSchema,
  http: { verb: 'POST', path: '/members/{id}/replace' },
  handler: (context, { id }) => change(context, { action: 'replace', id }),
});

const update = defineWrite({
  role: 'admin',
  name: 'member.update',
  summary: 'Tells the group a new peer address of a member',
  params: { id: memberId, address: addressSchema },
  answer: changedSchema,
  http: { verb: 'PATCH', path: '/members/{id}' },
  handler: (context, { id, address }) => change(context, { action: 'update', id, address }),
});

async function change(context: RpcContext, wanted: MemberChange): Promise<MethodResult> {
  return { ...(await askForChange(context, { ...wanted, by: context.by }, context.remainingMs())) };
}

export const MEMBER_METHODS = [list, add, promote, remove, replace, update];
