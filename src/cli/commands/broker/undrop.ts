import type { CliCommand } from '../../framework/command.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import { outputOption } from '../../framework/output/output.ts';
import { print } from '../../framework/output/print.ts';

/** Adds `broker undrop`, which works on the data directory of a stopped reference broker. */
export function addUndrop(noun: CliCommand, environment: CliEnvironment): void {
  const command = noun
    .command('undrop <dir>')
    .description('put back the copies that a stopped reference broker has set aside')
    .example('broker undrop /var/lib/b1')
    .addOption(outputOption());
  command.action(async (directory: string) => {
    const { undropCopies } = await import('../../../broker/index.ts');
    const { createLevelDisk } = await import('../../../platform/disk/leveldb-disk.ts');
    const { createSystemRandom } = await import('../../../platform/random.ts');
    const shards = await undropCopies(createLevelDisk(), directory, createSystemRandom());
    const text = (): string =>
      shards.length === 0
        ? 'no copy to put back'
        : `put back ${shards.join(', ')}\nthe broker drops them again unless \`evenkeel import --stores\` takes them over first`;
    print(command, environment, { data: { shards }, text });
  });
}
