import { isIP } from 'node:net';
import { InvalidArgumentError } from 'commander';
import { idProblem, quote } from '../../../command/names.ts';
import { EvenkeelError } from '../../../errors.ts';
import { parseAddress } from '../../../platform/net/address.ts';
import { parseDuration } from '../../framework/arguments.ts';
import type { CliCommand } from '../../framework/command.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import { outputOption, shellWord, type View } from '../../framework/output/output.ts';
import { print } from '../../framework/output/print.ts';
import { resourcesOption } from './limit.ts';

interface InitOptions {
  readonly dir: string;
  /** The host of each member, by its id. */
  readonly members: ReadonlyMap<string, string>;
  readonly clusterId?: string;
  readonly hosts?: readonly string[];
  readonly validFor?: number;
  readonly renew?: true;
}

interface IssueOptions extends Pick<InitOptions, 'dir' | 'validFor'> {
  readonly resources?: string;
  readonly copyTls?: true;
}

/** Adds `security init` and `security issue`. They write files, and need no cluster. */
export function addSecurityInit(noun: CliCommand, environment: CliEnvironment): void {
  const init = noun
    .command('init')
    .description('make a CA, a certificate for each member and an admin token; keeps those that exist')
    .example('security init --dir secrets --cluster-id prod --members n1=10.0.0.1,n2=10.0.0.2,n3=10.0.0.3')
    .requiredOption('--dir <dir>', 'directory for the files')
    .requiredOption('--members <list>', 'n1=host,n2=host,...; or with ports, as for serve', parseMembers)
    .option(
      '--cluster-id <id>',
      'cluster that the certificates name (that of the directory, else evenkeel)',
      parseId,
    )
    .option('--hosts <list>', 'further names or IP addresses by which clients reach any member', parseHosts)
    .option('--valid-for <duration>', 'life of the certificates (365d)', parseLife)
    .option(
      '--renew',
      'replace the certificates and keys of these members; without --hosts they keep their names',
    )
    .addOption(outputOption());
  init.action(async (options: InitOptions) => print(init, environment, await initialize(options)));

  const issue = noun
    .command('issue')
    .description('make or replace a client certificate, signed by the CA of `security init`')
    .argument('<principal>', 'broker/ID, view/NAME, operate/NAME or admin/NAME', parsePrincipal)
    .example('security issue broker/b1 --dir secrets', 'security issue view/ann --dir secrets --valid-for 7d')
    .requiredOption('--dir <dir>', 'directory of the CA')
    .addOption(resourcesOption())
    .option('--copy-tls', "let a broker also serve TLS with it, as the broker's --tls-dir")
    .option('--valid-for <duration>', 'life of the certificate (365d for a broker, else 30d)', parseLife)
    .addOption(outputOption());
  issue.action(async (name: string, { dir, validFor, resources, copyTls }: IssueOptions) => {
    if (copyTls && (!name.startsWith('broker/') || resources !== undefined))
      throw new EvenkeelError('invalid_argument', '--copy-tls is only for a broker without --resources');
    const { SecurityDirectory } = await import('./directory.ts');
    const { tlsPathsIn } = await import('../../../platform/tls/files.ts');
    const secrets = new SecurityDirectory(dir);
    if (copyTls) await secrets.issueServingBroker(name, validFor);
    else await secrets.issueClient(name, validFor, resources);
    const data = tlsPathsIn(secrets.directoryOf(name));
    const flags = ['--ca', data.ca, '--cert', data.cert, '--key', data.key];
    print(issue, environment, { data, text: () => flags.map(shellWord).join(' ') });
  });
}

async function initialize(options: InitOptions): Promise<View> {
  const { SecurityDirectory } = await import('./directory.ts');
  const secrets = new SecurityDirectory(options.dir);
  await secrets.prepare(options.clusterId);
  const members: { id: string; issued: boolean; flags: string[] }[] = [];
  for (const [id, host] of options.members) {
    const issued = options.renew === true || !secrets.hasMember(id);
    if (issued)
      await secrets.issueMember(id, [host, ...(options.hosts ?? secrets.hostsOf(id))], options.validFor);
    members.push({ id, issued, flags: secrets.flagsOf(id) });
  }
  const { clusterId, caFile: ca, tokenFile } = secrets;
  const kept = members.filter(({ issued }) => !issued).map(({ id }) => id);
  const lines = [
    ...(kept.length > 0 ? [`Kept the certificates of ${kept.join(', ')}. --renew replaces them.`] : []),
    `Give each member its own directory, and add to \`evenkeel serve --cluster-id ${clusterId}\`:`,
    ...members.map(({ id, flags }) => `  ${id}: ${flags.map(shellWord).join(' ')}`),
    'Add to other commands, or save with `evenkeel profile set`:',
    `  --ca ${shellWord(ca)} --token-file ${shellWord(tokenFile)}`,
    `No node needs ${secrets.caKeyFile} or ${tokenFile}. Keep them safe.`,
  ];
  return { data: { clusterId, ca, tokenFile, members }, text: () => lines.join('\n') };
}

function parseId(text: string): string {
  const problem = idProblem('The name', text);
  if (problem !== null) throw new InvalidArgumentError(`${problem}.`);
  return text;
}

function parseHost(text: string): string {
  const host = isIP(text) === 0 ? (parseAddress(text) ?? parseAddress(`${text}:0`))?.host : text;
  if (host === undefined) throw new InvalidArgumentError(`${quote(text)} is not a host name or IP address.`);
  return host;
}

function parseHosts(text: string, before: readonly string[] = []): string[] {
  return [...before, ...text.split(',').map((part) => parseHost(part.trim()))];
}

function parseMembers(text: string, before?: ReadonlyMap<string, string>): Map<string, string> {
  const members = new Map(before);
  for (const part of text.split(',')) {
    const [, id, host = ''] = /^(.*?)=(.*)$/.exec(part.trim()) ?? [];
    if (id === undefined || members.has(id))
      throw new InvalidArgumentError('Give each member once, as id=host.');
    members.set(parseId(id), parseHost(host));
  }
  return members;
}

function parsePrincipal(text: string): string {
  const [, role = '', name] = /^(broker|view|operate|admin)\/(.*)$/i.exec(text) ?? [];
  if (name === undefined)
    throw new InvalidArgumentError('Give broker/ID, view/NAME, operate/NAME or admin/NAME.');
  return `${role.toLowerCase()}/${parseId(name)}`;
}

function parseLife(text: string): number {
  const lifeMs = parseDuration(text);
  if (lifeMs < parseDuration('1m') || lifeMs > parseDuration('3650d'))
    throw new InvalidArgumentError('It must be from 1m to 3650d.');
  return lifeMs;
}
