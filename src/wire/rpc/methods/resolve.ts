import * as z from 'zod';
import { EvenkeelError } from '../../../errors.ts';
import { Conditions } from '../../../views/index.ts';
import { checkServed, findLeader } from '../../broker/resolve.ts';
import { conditionsNow } from '../leader-hint.ts';
import { defineRead } from '../method.ts';
import {
  counterSchema,
  idSchema,
  kindSchema,
  nameSchema,
  shardSchema,
  onlyServicesSchema,
} from '../schemas/common.ts';
import { conditionSchema } from '../schemas/conditions.ts';
import { servicesField } from '../../../views/services.ts';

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
    condition: conditionSchema
      .optional()
      .describe('whether it is served; if that is unknown, the leader is the best guess'),
    onlyServices: onlyServicesSchema,
  },
  http: { verb: 'GET', path: '/resources/{kind}/{name}/resolve' },
  async handler(context, { kind, name, key = null, shard = null }) {
    if ((key === null) === (shard === null))
      throw new EvenkeelError('invalid_argument', 'resolve takes either a shard or a key');
    const find = (): ReturnType<typeof findLeader> =>
      findLeader(context.node.state, { kind, name }, { key, shard });
    const known = await conditionsNow(context, find().shard);
    // The owner is looked up again, because the row may have changed during the wait.
    const answer = find();
    const condition = known.of(answer.shard);
    // Without a quorum the condition is unknown, but the rows alone may still show that the owner does not
    // serve the shard.
    checkServed(answer, known.observed ? condition : Conditions.byRows(known.state).of(answer.shard));
    return { ...answer, condition, ...servicesField(known.state, [`${kind}:${name}`]) };
  },
});

export const RESOLVE_METHODS = [resolve];
