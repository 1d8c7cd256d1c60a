import * as z from 'zod';
import { generationSchema } from '../schemas/common.ts';
import { defineWrite, type RpcContext } from '../method.ts';

const opened = z.object({ session: generationSchema });

/** Opens a session that belongs to the caller. */
export async function openSession(context: RpcContext): Promise<{ revision: number; session: number }> {
  const owner = context.principal;
  const { revision, value } = await context.propose({
    type: 'openSession',
    ...(owner !== null && { owner }),
  });
  return { revision, ...opened.parse(value) };
}

const open = defineWrite({
  role: 'operate',
  name: 'session.open',
  summary: 'Opens a session; each numbered request in it takes effect once, even if it is sent again',
  params: {},
  answer: { session: generationSchema.describe('the first half of each `requestId`') },
  http: { verb: 'POST', path: '/sessions' },
  handler: openSession,
});

export const SESSION_METHODS = [open];
