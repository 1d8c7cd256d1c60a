import { open, rm } from 'node:fs/promises';
import type { AdminResult } from '../../../client/index.ts';
import { EvenkeelError } from '../../../errors.ts';
import { parseDuration } from '../../framework/arguments.ts';
import { clusterCommand, viewCommand } from '../../framework/cluster-command.ts';
import type { CliCommand } from '../../framework/command.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import { table, type Column } from '../../framework/output/output.ts';
import { limitedTo, resourcesOption } from './limit.ts';

const COLUMNS: readonly Column<AdminResult<'security.token.list'>['items'][number]>[] = [
  { name: 'NAME', cell: ({ name }) => name },
  { name: 'ROLE', cell: ({ role }) => role },
  { name: 'EXPIRES', cell: ({ expired, expiresAtMs }) => (expired ? 'expired' : timeText(expiresAtMs)) },
  { name: 'LAST USED', cell: ({ lastUsedAtMs }) => timeText(lastUsedAtMs) },
  { name: 'CREATED BY', cell: ({ createdBy }) => createdBy },
  { name: 'CREATED', cell: ({ createdAtMs }) => timeText(createdAtMs), wide: true },
  { name: 'ID', cell: ({ id }) => id, wide: true },
];

export function defineToken(token: CliCommand, environment: CliEnvironment): void {
  addCreate(token, environment);
  viewCommand(
    token
      .command('list')
      .description('list the tokens, without their secrets')
      .example('security token list')
      .printsNames(),
    environment,
    async ({ client }) => {
      const data = await client.call('security.token.list');
      return {
        data,
        names: data.items.map(({ name }) => name),
        text: (wide) => table(COLUMNS, data.items, wide),
      };
    },
  );
  clusterCommand(
    token
      .command('revoke <token>')
      .description('revoke a token and close its connections')
      .example('security token revoke ci')
      .destructive(),
    environment,
    async ({ client, confirm, done }, _options, [name = '']) => {
      const { items } = await client.call('security.token.list');
      const admins = items.filter(({ role, expired }) => role === 'admin' && !expired);
      if (admins.length === 1 && admins[0]?.name === name) {
        environment.note(
          `warning: ${name} is the last admin token; a new one then needs an admin's certificate or JWT, or a restart with a new --admin-verifier-file\n`,
        );
      }
      await confirm({ action: `revoke the token ${name}` });
      done(`the token ${name} is revoked`, await client.call('security.token.revoke', { name }));
    },
  );
}

function addCreate(token: CliCommand, environment: CliEnvironment): void {
  clusterCommand(
    token
      .command('create <name>')
      .description('make a token and print it; it is shown only once')
      .requiredOption(
        '--role <role>',
        'view, operate, admin or broker:<id>; with --resources, the id may end in *',
        (text) => text.replace(/^[^:@]+/, (role) => role.toLowerCase()),
      )
      .addOption(resourcesOption())
      .option('--expires-in <duration>', 'its lifetime, or never (90d)', (text) =>
        text.toLowerCase() === 'never' ? 'never' : parseDuration(text),
      )
      .option('--out <file>', 'write the token to this new file, with mode 0600, instead of printing it')
      .example(
        'security token create ci --role operate --expires-in 30d',
        'security token create b1 --role broker:b1 --out b1.token',
        "security token create carts --role 'broker:carts-*' --resources carts",
      ),
    environment,
    async (
      { client, format, done },
      options: { role: string; resources?: string; expiresIn?: number | 'never'; out?: string },
      [name = ''],
    ) => {
      const { resources, expiresIn, out } = options;
      const role = limitedTo(options.role, resources);
      if (out === undefined && format !== 'table' && format !== 'wide') {
        throw new EvenkeelError('usage', `-o ${format} never shows a secret: add --out FILE for the token`);
      }
      const lifetime = expiresIn !== undefined && { expiresInMs: expiresIn === 'never' ? null : expiresIn };
      const create = async (): Promise<string> => {
        const { token: secret, ...made } = await client.call('security.token.create', {
          name,
          role,
          ...lifetime,
        });
        const end = made.expiresAtMs === null ? 'never expires' : `expires at ${timeText(made.expiresAtMs)}`;
        done(`the token ${name} has the role ${role} and ${end}; it cannot be shown again`, made);
        return `${secret}\n`;
      };
      if (out === undefined) environment.out(await create());
      else await intoNewFile(out, create);
    },
  );
}

/**
 * Writes a new token to a new file. The file is opened first, so that no token is made whose secret cannot be
 * stored.
 */
async function intoNewFile(path: string, text: () => Promise<string>): Promise<void> {
  const file = await open(path, 'wx', 0o600).catch((error: Error) => {
    throw new EvenkeelError('invalid_argument', `--out must name a new file: ${error.message}`);
  });
  try {
    await file.writeFile(await text());
  } catch (error) {
    await rm(path);
    throw error;
  } finally {
    await file.close();
  }
}

function timeText(wallMs: number | null): string {
  return wallMs === null ? 'never' : `${new Date(wallMs).toISOString().slice(0, 16)}Z`;
}
