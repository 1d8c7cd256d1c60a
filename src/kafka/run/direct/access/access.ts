// Translates the properties file of Kafka's clients. A setting about security is either honoured or refused, and never ignored.
import type { ConnectionOptions } from 'node:tls';
import type { SASLProvider } from 'kafka-ts';
import { Properties } from './properties.ts';
import { saslOf } from './sasl.ts';
import { tlsOf } from './tls.ts';

const PROTOCOLS = ['PLAINTEXT', 'SSL', 'SASL_PLAINTEXT', 'SASL_SSL'];
const CLIENT_ID = 'evenkeel';
/** The settings that load Java code, or that restrict TLS in ways which are not translated. */
const NEEDS_JAVA =
  /^(?:(?:sasl|ssl)\.[\w.]+\.class|(?:config|security)\.providers|ssl\.(?:provider|cipher\.suites))$/;

/** How to connect to a broker, and how to log in. */
export interface Access {
  readonly clientId: string;
  readonly ssl: ConnectionOptions | null;
  readonly sasl: SASLProvider | null;
}

/** @throws EvenkeelError `invalid_argument`, `limit_exceeded` or `not_found`, whose message has no password */
export async function readAccess(path: string | undefined): Promise<Access> {
  if (path === undefined) return { clientId: CLIENT_ID, ssl: null, sasl: null };
  const properties = await Properties.read(path);
  const protocol = properties.choice('security.protocol', PROTOCOLS, 'PLAINTEXT');
  // The mechanism comes first, since it explains the classes that go with it.
  const sasl = protocol.startsWith('SASL') ? saslOf(properties) : null;
  const foreign = properties.keys.find((key) => NEEDS_JAVA.test(key) && properties.get(key) !== '');
  if (foreign !== undefined && (protocol !== 'PLAINTEXT' || foreign === 'config.providers'))
    throw properties.needsTools(foreign, 'is set');
  return {
    clientId: properties.get('client.id') || CLIENT_ID,
    ssl: protocol.endsWith('SSL') ? await tlsOf(properties) : null,
    sasl,
  };
}
