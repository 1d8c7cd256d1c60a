import * as z from 'zod';
import { checkHealth, checkSchema, MEMBER_TIMEOUT_MS } from '../../../health/index.ts';
import { conditionsNow } from '../leader-hint.ts';
import { defineRead } from '../method.ts';

const health = defineRead({
  role: 'view',
  name: 'cluster.health',
  summary:
    'Checks whether an operator has to act: Raft leader, members, their disks, state hashes, shards without leader or copies, zone policies, missing brokers, failing moves, paused or blocked placement',
  params: {},
  answer: {
    healthy: z.boolean().describe('whether every check passed'),
    checks: z.array(checkSchema).describe('every check, passed or not'),
  },
  http: { verb: 'GET', path: '/cluster/health' },
  async handler(context) {
    const { node, clock, scope } = context;
    const checks = await checkHealth({
      node,
      clock,
      scope,
      timeoutMs: Math.min(MEMBER_TIMEOUT_MS, context.remainingMs()),
      observe: (timeoutMs) => conditionsNow(context, undefined, timeoutMs),
    });
    return { healthy: checks.every(({ ok }) => ok), checks };
  },
});

export const HEALTH_METHODS = [health];
