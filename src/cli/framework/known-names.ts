import type { AdminClient } from '../../client/index.ts';
import type { ResourceItem } from '../../wire/index.ts';

/** Hints and completions need no quorum, and may be a little out of date. */
const LOCAL = { consistency: 'local' } as const;

/** Returns the names of all brokers, of all tokens, or of all members and of the nodes that wait to become members. */
export async function knownIds(client: AdminClient, noun: 'broker' | 'member' | 'token'): Promise<string[]> {
  if (noun === 'broker') return (await client.call('broker.list', LOCAL)).items.map(({ id }) => id);
  if (noun === 'token')
    return (await client.call('security.token.list', LOCAL)).items.map(({ name }) => name);
  const { items, applicants } = await client.call('member.list', LOCAL);
  return [...new Set([...items, ...applicants].map(({ id }) => id))];
}

export async function knownResources(client: AdminClient): Promise<readonly ResourceItem[]> {
  return (await client.call('resource.list', LOCAL)).items;
}
