/** The worker or broker to which a shard has gone, as far as an earlier owner knows. */
export interface Owner {
  /** The id of the worker or broker. */
  readonly leader: string;
  readonly epoch: number;
}

export const OWNER_HEADER = 'evenkeel-owner';

/**
 * Returns the headers for a response with status 421, which tell a router the shard's newer owner. A router that cannot
 * reach the cluster learns of a move in no other way. Without an owner there are no headers.
 *
 * @example
 * response.writeHead(421, ownerHeaders(worker.ownerOf('jobs', key))).end();
 */
export function ownerHeaders(owner: Owner | null | undefined): Record<string, string> {
  return owner ? { [OWNER_HEADER]: `${encodeURIComponent(owner.leader)};epoch=${owner.epoch}` } : {};
}

/** Parses the value of the `evenkeel-owner` header. Returns `null` if it is missing or invalid. */
export function parseOwner(header: unknown): Owner | null {
  const [, leader, epoch] = (typeof header === 'string' && /^([^;]+); *epoch=(\d{1,15})$/.exec(header)) || [];
  try {
    return leader === undefined ? null : { leader: decodeURIComponent(leader), epoch: Number(epoch) };
  } catch {
    return null;
  }
}
