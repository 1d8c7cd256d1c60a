import type { IdentityFile } from '../../../../src/broker/store/identity.ts';
import { StoreIdentity } from '../../../../src/client/replica/identity.ts';
import type { Random } from '../../../../src/platform/random.ts';

/** The identity in a file, as the kit counts with it. */
export function identityIn(file: IdentityFile, random: Random): Promise<StoreIdentity> {
  const notes = {
    load: () => JSON.stringify(file.current),
    save: (_name: string, text: string) => file.save(JSON.parse(text)),
  };
  return StoreIdentity.open(notes, { random, clusterId: file.current.clusterId, id: file.current.broker });
}
