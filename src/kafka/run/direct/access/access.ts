// Translates the properties file of Kafka's clients. A setting about security is either honoured or refused, and never ignored.
import type { ConnectionOptions } from 'node:tls';
import { createSystemClock, type Clock } from '../../../../platform/clock.ts';
import { Files } from './files.ts';
import type { Sasl } from './oauthbearer.ts';
import { Properties } from './properties.ts';
import { saslOf } from './sasl.ts';
import { tlsOf } from './tls.ts';
import { refuseUnused } from './unused.ts';

const PROTOCOLS = ['PLAINTEXT', 'SSL', 'SASL_PLAINTEXT', 'SASL_SSL'];
const CLIENT_ID = 'evenkeel';
/** A broker that refuses a client's certificate sends an alert, or only closes the connection. */
const REFUSED_BY_BROKER = /alert|closed|ECONNRESET|EPIPE/;

/** How to connect to a broker, and how to log in. */
export interface Access {
  readonly protocol: string;
  readonly clientId: string;
  readonly ssl: ConnectionOptions | null;
  readonly sasl: Sasl | null;
  /** Adds what the settings may have to do with it to the reason why a connection could not be made. */
  readonly explain: (reason: string) => string;
}

/** @throws EvenkeelError `invalid_argument`, `limit_exceeded` or `not_found`, whose message has no password */
export async function readAccess(
  path: string | undefined,
  clock: Clock = createSystemClock(),
  files: Files = new Files(),
): Promise<Access> {
  if (path === undefined)
    return { protocol: 'PLAINTEXT', clientId: CLIENT_ID, ssl: null, sasl: null, explain: (reason) => reason };
  const properties = await Properties.read(path, files);
  // Any other value may be a placeholder that a provider fills in.
  if (properties.get('config.providers')) throw properties.needsTools('config.providers', 'is set');
  const protocol = properties.choice('security.protocol', PROTOCOLS, 'PLAINTEXT');
  const sasl = protocol.startsWith('SASL') ? await saslOf(properties, clock) : null;
  const tls = protocol.endsWith('SSL') ? await tlsOf(properties) : null;
  refuseUnused(properties, protocol);
  return {
    protocol,
    clientId: properties.get('client.id') || CLIENT_ID,
    ssl: tls?.options ?? null,
    sasl,
    explain: (reason) =>
      tls?.keyNote && REFUSED_BY_BROKER.test(reason)
        ? `${reason.replace(/\.$/, '')}. ${tls.keyNote}`
        : reason,
  };
}
