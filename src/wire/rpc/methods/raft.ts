import * as z from 'zod';
import { notFound } from '../../../errors.ts';
import { counterSchema, idSchema } from '../schemas/common.ts';
import { defineRead, defineWrite } from '../method.ts';
import { configuredSchema } from './member.ts';

const status = defineRead({
  role: 'view',
  name: 'raft.status',
  summary: 'Returns the Raft state of the node that gets the call',
  params: {},
  answer: {
    nodeId: z.string().describe('the id of this node'),
    role: z.enum(['leader', 'follower', 'candidate', 'learner']).describe('its Raft role'),
    commitIndex: counterSchema.describe('the highest index that it knows to be committed'),
    appliedIndex: counterSchema.describe('the highest index that it has applied'),
    lastIndex: counterSchema.describe('the last index in its log'),
    members: z.array(configuredSchema).describe('its Raft configuration'),
    ready: z.boolean().describe('whether it knows a leader and has caught up'),
  },
  http: { verb: 'GET', path: '/raft' },
  handler({ node }) {
    const { role, commitIndex, appliedIndex, lastIndex, members, ready } = node.raftStatus();
    return { nodeId: node.nodeId, role, commitIndex, appliedIndex, lastIndex, members, ready };
  },
});

const transfer = defineWrite({
  role: 'admin',
  name: 'raft.transfer',
  summary: 'Moves the Raft leadership to the given voter, or to the one with the longest log',
  params: { to: idSchema.optional().describe('the voter that should lead') },
  answer: {
    from: idSchema.describe('the old leader'),
    to: idSchema.describe('the new leader'),
    term: counterSchema.describe('the term of the new leader'),
    leaderId: idSchema.describe('the new leader'),
  },
  http: { verb: 'POST', path: '/raft/transfer' },
  async handler(context, { to }) {
    const params = { to: to ?? null, deadlineMs: context.remainingMs() };
    const transferred = await context.askLeader('raft.transfer', params);
    // This node may not know the new leader yet.
    return { ...transferred, leaderId: transferred.to };
  },
});

const snapshot = defineWrite({
  role: 'admin',
  name: 'raft.snapshot',
  summary: 'Takes a snapshot and compacts the log, on the given member or the node that gets the call',
  params: { member: idSchema.optional().describe('the member that takes the snapshot') },
  answer: {
    id: idSchema.describe('the member that took the snapshot'),
    index: counterSchema.describe('the last log index that it covers'),
  },
  http: { verb: 'POST', path: '/raft/snapshot' },
  async handler(context, { member }) {
    const { node } = context;
    const ids = node.raftStatus().members.map(({ id }) => id);
    if (member !== undefined && !ids.includes(member)) {
      throw notFound('member', member, `the members are ${ids.join(', ')}`);
    }
    const asked = member ?? node.nodeId;
    return node.askMember(asked, 'raft.snapshot', {}, context.remainingMs());
  },
});

export const RAFT_METHODS = [status, transfer, snapshot];
