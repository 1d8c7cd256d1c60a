import { z } from 'zod';
import { EvenkeelError } from '../../../errors.ts';
import { counterSchema, idSchema } from '../schemas.ts';
import { defineRead, defineWrite } from '../method.ts';
import { configuredSchema } from './member.ts';

const status = defineRead({
  role: 'view',
  name: 'raft.status',
  summary: 'Returns the Raft state of the node that gets the call',
  params: {},
  answer: {
    nodeId: z.string(),
    role: z.enum(['leader', 'follower', 'candidate', 'learner']),
    commitIndex: counterSchema,
    appliedIndex: counterSchema,
    lastIndex: counterSchema,
    members: z.array(configuredSchema),
    ready: z.boolean(),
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
  params: { to: idSchema.optional() },
  answer: { from: idSchema, to: idSchema, term: counterSchema, leaderId: idSchema },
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
  params: { member: idSchema.optional() },
  answer: { id: idSchema, index: counterSchema },
  http: { verb: 'POST', path: '/raft/snapshot' },
  async handler(context, { member }) {
    const { node } = context;
    const ids = node.raftStatus().members.map(({ id }) => id);
    if (member !== undefined && !ids.includes(member)) {
      const text = `the member "${member}" does not exist; the members are ${ids.join(', ')}`;
      throw new EvenkeelError('not_found', text);
    }
    const asked = member ?? node.nodeId;
    return node.askMember(asked, 'raft.snapshot', {}, context.remainingMs());
  },
});

export const RAFT_METHODS = [status, transfer, snapshot];
