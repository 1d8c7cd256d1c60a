import type { ControlNode } from '../../node/index.ts';
import type { BrokerAnswers } from '../../protocol/index.ts';
import type { BrokerRequest } from './requests.ts';

/** How long the linearizable read may take, ms. */
const WAIT_MS = 5_000;

/** Returns the count of starts with which a store last registered, so that an older copy of it can tell that it is one. */
export async function lastStart(
  node: ControlNode,
  { broker, storeId }: Extract<BrokerRequest, { type: 'lastStart' }>,
): Promise<BrokerAnswers['lastStart']> {
  await node.readBarrier(WAIT_MS);
  const row = node.state.brokers.get(broker);
  return { starts: row?.storeId === storeId ? (row.starts ?? 0) : 0 };
}
