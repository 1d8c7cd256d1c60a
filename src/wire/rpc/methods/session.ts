import { z } from 'zod';
import { generationSchema } from '../schemas.ts';
import { defineWrite } from '../method.ts';

/** The result of applying `openSession`. */
export const openedSession = z.object({ session: generationSchema });

const open = defineWrite({
  role: 'operate',
  name: 'session.open',
  summary: 'Opens a session; each numbered request in it takes effect once, even if it is sent again',
  params: {},
  answer: { session: generationSchema.describe('the first half of each `requestId`') },
  http: { verb: 'POST', path: '/sessions' },
  async handler(context) {
    const { revision, value } = await context.propose({ type: 'openSession' });
    return { revision, ...openedSession.parse(value) };
  },
});

export const SESSION_METHODS = [open];
