import * as z from 'zod';
import { isServing } from '../../../../placement/model/broker/broker.ts';
import { hasDeparted } from '../../../../placement/model/broker/shutdown.ts';
import { EvenkeelError } from '../../../errors.ts';
import { leaderOf } from '../../broker/resolve.ts';
import { defineRead } from '../method.ts';
import { counterSchema, idSchema, kindSchema, nameSchema, shardSchema } from '../schemas/common.ts';

const resolve = defineRead({
  role: 'view',
  name: 'resolve',
  summary: 'Returns the shard of a key, its leader and the addresses of that leader',
  params: {
    kind: kindSchema.default('stream').describe('the kind of the resource'),
    name: nameSchema.describe('the name of the resource'),
    key: z.string().optional().describe('any text; give this or `shard`'),
    shard: counterSchema.optional().describe('the number of a shard; give this or `key`'),
  },
  answer: {
    shard: shardSchema,
    shardId: z.string().describe('the id by which brokers know the shard; no rename changes it'),
    leader: idSchema.describe('the broker or worker that leads the shard'),
    addresses: z.record(z.string(), z.string()).describe('its addresses, by name'),
    epoch: counterSchema.describe('the epoch of its leadership'),
    generation: counterSchema.describe('the generation of the assignment'),
  },
  http: { verb: 'GET', path: '/resources/{kind}/{name}/resolve' },
  handler({ node: { state } }, { kind, name, key = null, shard = null }) {
    if ((key === null) === (shard === null))
      throw new EvenkeelError('invalid_argument', 'resolve takes either a shard or a key');
    const answer = leaderOf(state, { kind, name }, { key, shard });
    const leader = state.brokers.get(answer.leader);
    if (leader === undefined || !isServing(leader) || hasDeparted(leader)) {
      const message = `nobody serves ${answer.shard}: its leader ${answer.leader} has stopped; retry`;
      throw new EvenkeelError('unavailable', message);
    }
    return answer;
  },
});

export const RESOLVE_METHODS = [resolve];
