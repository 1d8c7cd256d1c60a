import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { SecurityDirectory } from '../../../src/cli/commands/security/directory.ts';
import { AdminClient, createSystemClock, createWebSocketNet } from '../../../src/client/index.ts';
import { withTls } from '../../../src/platform/tls/tls.ts';

/** Does what `security init` does for the members n1, n2 and n3 of a `Cluster`. */
export async function initSecrets(directory: string): Promise<void> {
  const secrets = new SecurityDirectory(directory);
  await secrets.prepare('test');
  for (const id of ['n1', 'n2', 'n3']) await secrets.issueMember(id);
}

/** The variables that secure a node of a `Cluster`, by its number from 0. */
export function securedEnv(directory: string, node: number): Record<string, string> {
  const own = join(directory, 'member', `n${node + 1}`);
  return { EVENKEEL_TLS_DIR: own, EVENKEEL_ADMIN_VERIFIER_FILE: join(own, 'admin.verifier') };
}

export function credentialsIn(directory: string): { ca: string; token: string } {
  const read = (name: string): string => readFileSync(join(directory, name), 'utf8');
  return { ca: read('ca.crt'), token: read('admin.token').trim() };
}

/** A client with the first admin token. It reads the CA again for each connection. */
export function adminOf(directory: string, endpoints: readonly string[]): AdminClient {
  const net = withTls(createWebSocketNet(), () => credentialsIn(directory));
  const { token } = credentialsIn(directory);
  return new AdminClient({ net, clock: createSystemClock(), endpoints, token, timeoutMs: 60_000 });
}
