// Where `backup create` gets its bytes: from a running node, or from the directory of a stopped one.
import type { AdminClient } from '../../../client/index.ts';
import { EvenkeelError } from '../../../errors.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import { placeOf } from './files.ts';

export interface Source {
  readonly member: string;
  readonly revision: number;
  readonly parts: Iterable<Uint8Array> | AsyncIterable<Uint8Array>;
  /** Tells the node that the backup is stored, which updates its metric of the last backup. */
  readonly confirm: () => Promise<void>;
}

export async function fromCluster(client: AdminClient, isLocal: boolean): Promise<Source> {
  const { checkedParts } = await import('../../../backup/index.ts');
  const consistency = isLocal ? 'local' : 'linearizable';
  const { member, backupId, revision } = await client
    .call('backup.begin', { consistency, willConfirm: true })
    .catch(suggestLocal(isLocal));
  const backup = { member, backupId, consistency: 'local' } as const;
  async function* chunks(): AsyncGenerator<Uint8Array, void> {
    for (let chunk = 0; ; chunk++) {
      const { data, done } = await client.call('backup.read', { ...backup, chunk });
      yield Buffer.from(data, 'base64');
      if (done) return;
    }
  }
  const confirm = async (): Promise<void> => {
    await client.call('backup.confirm', backup);
  };
  return { member, revision, parts: checkedParts(chunks()), confirm };
}

export async function fromDirectory(directory: string, environment: CliEnvironment): Promise<Source> {
  const { backupOfDirectory, decodeBackup } = await import('../../../backup/index.ts');
  const file = await backupOfDirectory(await placeOf(directory, 'read', environment));
  const { header, state } = decodeBackup(file, directory);
  return { member: header.member, revision: state.revision, parts: [file], confirm: async () => {} };
}

/** Returns an error handler that adds advice on `--local` if a read has found no quorum. */
export function suggestLocal(isLocal: boolean): (error: unknown) => never {
  return (error) => {
    if (isLocal || !(error instanceof EvenkeelError) || error.code !== 'no_leader') throw error;
    throw new EvenkeelError(error.code, `${error.message}. Without a quorum, add --local`, error.data);
  };
}
