import { namedResources, worksOn } from '../../placement/model/broker/workers.ts';
import { SERVICE_ADDRESS, type Registration } from './messages.ts';

type Worker = Pick<Registration, 'id' | 'addresses' | 'labels'>;

/** Whether two workers of one resource have one address, so that a request cannot choose between them. */
export function shareAddress(one: Worker, other: Worker): boolean {
  const address = one.addresses[SERVICE_ADDRESS];
  if (address === undefined || other.addresses[SERVICE_ADDRESS] !== address || one.id === other.id)
    return false;
  return namedResources(one.labels).some(({ resource }) => worksOn(other.labels, resource));
}
