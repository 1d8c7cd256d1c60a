import * as z from 'zod';
import { notFound } from '../../../errors.ts';
import { defineRead, type RpcContext } from '../method.ts';
import { counterSchema, idSchema } from '../schemas/common.ts';

const member = idSchema.describe('the member whose state it is');
const backupId = counterSchema.describe('the id of the backup on that member');

const begin = defineRead({
  role: 'admin',
  name: 'backup.begin',
  summary:
    'Begins a backup of the state of the node that gets the call; it expires a minute after its last read',
  params: {
    willConfirm: z
      .boolean()
      .default(false)
      .describe('count the backup at `backup.confirm`, and not when its last chunk is sent'),
  },
  answer: { member, backupId },
  http: { verb: 'GET', path: '/backup' },
  async handler(context, { willConfirm }) {
    const { node, authorization } = context;
    const begun = await node.askMember(node.nodeId, 'backup.begin', { willConfirm }, context.remainingMs());
    // Reads are usually not audited, but this one hands out the whole state.
    authorization.record({ method: 'backup.begin' }, 'ok', begun.revision);
    return { member: node.nodeId, ...begun };
  },
});

const read = defineRead({
  role: 'admin',
  name: 'backup.read',
  summary: 'Returns the next chunk of a backup file, or the last one again',
  params: { member, backupId, chunk: counterSchema.describe('the number of the chunk, from 0') },
  answer: {
    data: z.string().describe('its bytes, in base64'),
    done: z.boolean().describe('whether it is the last'),
  },
  http: { verb: 'GET', path: '/backup/chunks' },
  handler(context, params) {
    const { node } = context;
    checkMember(context, params.member);
    const asked = { backupId: params.backupId, chunk: params.chunk };
    return node.askMember(params.member, 'backup.read', asked, context.remainingMs());
  },
});

// `backup.confirm` is defined as a read, because it changes no replicated state. It needs neither a session
// nor a quorum.
const confirm = defineRead({
  role: 'admin',
  name: 'backup.confirm',
  summary:
    'Reports that a backup is stored, which sets `evenkeel_backup_last_timestamp_seconds` on its member',
  params: { member, backupId },
  answer: {},
  http: { verb: 'POST', path: '/backup/confirm' },
  handler(context, params) {
    checkMember(context, params.member);
    const asked = { backupId: params.backupId };
    return context.node.askMember(params.member, 'backup.confirm', asked, context.remainingMs());
  },
});

function checkMember({ node }: RpcContext, wanted: string): void {
  const isKnown = wanted === node.nodeId || node.raftStatus().members.some(({ id }) => id === wanted);
  if (!isKnown) throw notFound('member', wanted);
}

export const BACKUP_METHODS = [begin, read, confirm];
