import * as z from 'zod';
import { notFound } from '../../../errors.ts';
import { defineRead } from '../method.ts';
import { counterSchema, idSchema } from '../schemas/common.ts';

const member = idSchema.describe('the member whose state it is');
const backupId = counterSchema.describe('the id of the backup on that member');

const begin = defineRead({
  role: 'admin',
  name: 'backup.begin',
  summary:
    'Begins a backup of the state of the node that gets the call; it expires a minute after its last read',
  params: {},
  answer: { member, backupId },
  http: { verb: 'GET', path: '/backup' },
  async handler(context) {
    const { node, authorization } = context;
    const begun = await node.askMember(node.nodeId, 'backup.begin', {}, context.remainingMs());
    // Reads are not audited, but this one hands out the whole state.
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
    const isKnown =
      params.member === node.nodeId || node.raftStatus().members.some(({ id }) => id === params.member);
    if (!isKnown) throw notFound('member', params.member);
    const asked = { backupId: params.backupId, chunk: params.chunk };
    return node.askMember(params.member, 'backup.read', asked, context.remainingMs());
  },
});

export const BACKUP_METHODS = [begin, read];
