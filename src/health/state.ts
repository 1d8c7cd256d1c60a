import { EvenkeelError } from '../errors.ts';
import type { Concerns, ControlNode } from '../node/index.ts';
import type { Clock } from '../platform/clock.ts';
import {
  countRules,
  countZoneFigures,
  findZoneBreaches,
  sumShardLoad,
  type Conditions,
} from '../views/index.ts';
import { addressChecks } from './addresses.ts';
import { crashChecks } from './crashes.ts';
import { loadChecks } from './load.ts';
import { nameChecks } from './names.ts';
import { requestChecks, withHalts } from './requests.ts';
import { rulesChecks, zoneChecks } from './rules.ts';
import { shardChecks } from './shards.ts';
import { followerChecks, outlierChecks } from './slowness.ts';
import type { Finding } from './check.ts';
import { withoutUnwanted } from './unwanted.ts';

/** Judges shards and brokers by this node's state, which must be current. */
export async function stateChecks(
  { node: { state }, clock }: { readonly node: ControlNode; readonly clock: Clock },
  ofLeader: Concerns | string,
  conditions: Conditions,
): Promise<Finding[]> {
  const found = { rules: await countRules(state, clock), concerns: ofLeader };
  const { rules, concerns } = withoutUnwanted(conditions, found);
  return withHalts([
    ...(await shardChecks(conditions, clock, concerns)),
    ...addressChecks(conditions),
    ...nameChecks(state, typeof concerns === 'string' ? [] : concerns.doubles),
    ...crashChecks(conditions),
    ...requestChecks(conditions),
    ...outlierChecks(conditions),
    ...followerChecks(typeof concerns === 'string' ? [] : concerns.followerWaits),
    ...zoneChecks(await findZoneBreaches(state, clock), await countZoneFigures(state, clock)),
    ...rulesChecks(rules),
    ...loadChecks(await sumShardLoad(state, clock)),
  ]);
}

/** Returns the facts that only the Raft leader knows, or a text that says why there are none. */
export async function askConcerns(node: ControlNode, timeoutMs: number): Promise<Concerns | string> {
  try {
    return await node.askLeader('cluster.concerns', {}, timeoutMs);
  } catch (error) {
    if (!(error instanceof EvenkeelError)) throw error;
    return error.message;
  }
}
