import { compareStrings, isServing } from '../../placement/model/index.ts';
import { firstOf } from '../platform/text/lists.ts';
import { SERVICE_ADDRESS, shareAddress } from '../protocol/index.ts';
import type { BrokerRow } from '../state/index.ts';
import { fact } from './facts.ts';
import type { Observed } from './service.ts';
import type { Finding } from './check.ts';

/**
 * A worker that registered less than this long ago is not checked, in ms. It may have the port of a
 * predecessor that does not count as absent yet.
 */
const NEW_MS = 1_500;

/** Returns a check that fails while two running workers of one resource have the same address. */
export function addressChecks({ state, observed }: Observed): Finding[] {
  if (observed === null) return [];
  const absent = new Set(observed.absent.map(({ broker }) => broker));
  const byAddress = new Map<string, BrokerRow[]>();
  for (const row of state.brokers.values()) {
    const address = row.addresses[SERVICE_ADDRESS];
    if (address === undefined || !isServing(row) || row.shutdown !== undefined || absent.has(row.id))
      continue;
    if (observed.nowMs - row.registeredAtMs < NEW_MS) continue;
    if (!byAddress.has(address)) byAddress.set(address, []);
    byAddress.get(address)?.push(row);
  }
  const sharing = [...byAddress.values()]
    .flatMap((rows) => rows.filter((row) => rows.some((other) => shareAddress(row, other))))
    .map(({ id, addresses }) => ({ broker: id, address: addresses[SERVICE_ADDRESS] }))
    .sort((a, b) => compareStrings(a.broker, b.broker));
  if (sharing.length === 0) return [];
  const detail =
    `the workers ${firstOf(sharing.map(({ broker }) => broker))} share an address, so requests cannot find the owner of ` +
    'their key: give each process an address of its own';
  return [
    { name: 'addresses', ok: false, detail, facts: sharing.map((each) => fact('address_shared', each)) },
  ];
}
