import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { CREDENTIAL_VARIABLES } from '../framework/connection.ts';
import type { CliEnvironment } from '../framework/environment.ts';
import { shellWord } from '../framework/output/output.ts';
import type { SecurityDirectory } from '../commands/security/directory.ts';
import { DEV_CLUSTER_ID } from './group.ts';
import type { Topology } from './topology.ts';

/**
 * Gives each node and broker a new certificate, if that is asked for or the cluster was secured before.
 * @returns null for a cluster in plain text
 */
export async function prepareSecrets(
  dataDirectory: string,
  { ports, brokers }: Topology,
  isAsked = false,
): Promise<SecurityDirectory | null> {
  const path = resolve(dataDirectory, 'secrets');
  if (!isAsked && !existsSync(path)) return null;
  const secrets = new (await import('../commands/security/directory.ts')).SecurityDirectory(path);
  await secrets.prepare(DEV_CLUSTER_ID);
  for (const i of ports.keys()) await secrets.issueMember(`n${i + 1}`);
  for (const { id } of brokers) await secrets.issueClient(`broker/${id}`);
  return secrets;
}

/** Returns the lines that give another shell the credentials of this cluster, and of no other. */
export function credentialExports(secrets: SecurityDirectory | null, { env }: CliEnvironment): string[] {
  const others = CREDENTIAL_VARIABLES.filter((name) => env[name]);
  const lines = others.length > 0 ? [`unset ${others.join(' ')}`] : [];
  if (secrets === null) return lines;
  const { caFile, tokenFile } = secrets;
  return [
    ...lines,
    `export EVENKEEL_CA=${shellWord(caFile)}`,
    `export EVENKEEL_TOKEN_FILE=${shellWord(tokenFile)}`,
  ];
}
