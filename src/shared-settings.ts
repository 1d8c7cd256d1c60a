// The settings that all nodes of a cluster should have in common. Health compares them, so none may hold a secret.
import { createHash } from 'node:crypto';
import { OPEN_ACCESS } from './access/index.ts';
import type { ServeConfig } from './config.ts';
import { DEFAULT_LOAD_WINDOW_MS } from './control/index.ts';

/** Returns each setting as text, by its flag. Of a path, it says only whether one is given. */
export function sharedSettings(
  { broker, raft, access = OPEN_ACCESS, tls }: ServeConfig,
  maxStateBytes: number,
): Record<string, string> {
  const { jwt } = access;
  const settings = {
    '--auth': access.mode,
    '--admin-verifier-file': access.adminVerifierFile === null ? undefined : 'set',
    '--jwt-issuer': jwt?.issuer,
    '--jwt-audience': jwt?.audience,
    '--jwt-roles-claim': jwt?.rolesClaim,
    '--jwt-role-map': jwt?.roleMap?.length
      ? fingerprint(
          jwt.roleMap
            .map(({ claim, value, role }) => JSON.stringify([claim, value, role]))
            .sort()
            .join(),
        )
      : undefined,
    '--open-metrics': access.openMetrics ? 'set' : undefined,
    '--audit-log': access.auditLog === null ? undefined : 'set',
    '--tls-dir': tls && 'set',
    '--peer-tls': tls?.peers,
    '--client-tls': tls?.clients,
    '--lease-ms': broker.leaseMs,
    '--expiry-ms': broker.expiryMs,
    '--margin-ms': broker.marginMs,
    '--heartbeat-ms': broker.heartbeatMs,
    '--load-window-ms': broker.loadWindowMs ?? DEFAULT_LOAD_WINDOW_MS,
    '--election-timeout-ms': raft.electionTimeoutMs,
    '--raft-heartbeat-ms': raft.heartbeatMs,
    '--max-state-bytes': maxStateBytes,
    '--max-requests-per-second': access.requestsPerSecond,
  };
  return Object.fromEntries(
    Object.entries(settings).map(([flag, value]) => [flag, String(value ?? 'unset')]),
  );
}

/** Tells two values apart, and is too short to reveal either. */
function fingerprint(text: string): string {
  return `fingerprint ${createHash('sha256').update(text).digest('hex').slice(0, 6)}`;
}
