import { KafkaTSApiError, saslPlain } from 'kafka-ts';
import type { Clock } from '../../../../platform/clock.ts';
import { errorText, NoResponse } from '../outcomes.ts';
import { JAAS, jaasOptions } from './jaas.ts';
import { oauthSettingsOf } from './oauth-settings.ts';
import { oauthBearer, type Sasl } from './oauthbearer.ts';
import type { Properties } from './properties.ts';
import { scram } from './scram.ts';
import { requestToken } from './token-endpoint.ts';

const MECHANISMS = ['PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512', 'OAUTHBEARER'] as const;

/** @throws EvenkeelError `invalid_argument`, `limit_exceeded` or `not_found` */
export async function saslOf(properties: Properties, clock: Clock): Promise<Sasl> {
  const key = properties.nameAmong('sasl.mechanism', 'sasl.mechanisms');
  // Kerberos is the default, but these settings show that the user does not want it.
  const sign = properties.unread.find((each) => /^sasl\.(?:username$|oauthbearer\.)/.test(each));
  if (sign !== undefined && !properties.get(key))
    throw properties.error(key, `is missing, and ${sign} needs it`);
  const mechanism = properties.choice(key, MECHANISMS, 'GSSAPI', 'tools');
  if (mechanism === 'OAUTHBEARER') {
    const { endpoint, extensions } = await oauthSettingsOf(properties);
    return oauthBearer(() => requestToken(endpoint, clock), extensions, clock);
  }
  const user = userOf(properties);
  const provider =
    mechanism === 'PLAIN'
      ? saslPlain(user)
      : scram(mechanism === 'SCRAM-SHA-256' ? 256 : 512, user.username, user.password);
  const note = properties.quotesNote('sasl.password');
  return {
    mechanism,
    authenticate: (context) =>
      provider.authenticate(context).catch((error: unknown) => {
        if (!(error instanceof KafkaTSApiError)) throw error;
        throw new NoResponse('login', errorText(error) + note);
      }),
  };
}

function userOf(properties: Properties): { username: string; password: string } {
  const options = jaasOptions(
    properties,
    /\.(?:Plain|Scram)LoginModule$/,
    'scram.ScramLoginModule required username="…" password="…";',
  );
  if (options?.get('tokenauth')?.toLowerCase() === 'true')
    throw properties.needsTools(JAAS, 'logs in with a delegation token');
  const valueOf = (name: string): string => {
    const key = `sasl.${name}`;
    const value = options === null ? properties.get(key) : options.get(name);
    // A file that serves both kinds of client has the user twice.
    if (value && (properties.get(key) || value) !== value)
      throw properties.error(key, `contradicts ${JAAS}. Remove one of them`);
    if (value) return value;
    if (options !== null)
      throw properties.error(
        JAAS,
        'lacks the username or the password. If it goes on in the next line, its line must end with a backslash, and no space after that',
      );
    if (properties.dialect === 'librdkafka') throw properties.error(key, 'is missing');
    throw properties.needsTools(
      JAAS,
      'is missing, so the login must be in a JAAS file that KAFKA_OPTS names',
    );
  };
  return { username: valueOf('username'), password: valueOf('password') };
}
