// Finds the client credentials of OAuth under the names of Apache's client, Strimzi's and librdkafka.
import type { ConnectionOptions } from 'node:tls';
import { JAAS, jaasOptions } from './jaas.ts';
import type { Properties } from './properties.ts';
import { tlsOf, trustOf } from './tls.ts';
import { formEncoded, type TokenEndpoint } from './token-endpoint.ts';

const OWN = 'sasl.oauthbearer.';
const HANDLER = 'sasl.login.callback.handler.class';
/** The classes that do nothing but ask for a token with client credentials. */
const KNOWN_CLASSES = {
  [HANDLER]:
    /^(?:org\.apache\.kafka\.common\.security\.oauthbearer\.(?:secured\.)?OAuthBearer|io\.strimzi\.kafka\.oauth\.client\.JaasClientOauth)LoginCallbackHandler$/,
  [`${OWN}jwt.retriever.class`]:
    /^org\.apache\.kafka\.common\.security\.oauthbearer\.(?:ClientCredentials|Default)JwtRetriever$/,
};
/** Each value's names in the file after `sasl.oauthbearer.`, and in the JAAS entry, where Strimzi's come after `oauth.`. */
const NAMES = {
  url: { file: ['token.endpoint.url'], jaas: ['token.endpoint.uri'] },
  id: { file: ['client.id', 'client.credentials.client.id'], jaas: ['clientId', 'client.id'] },
  secret: {
    file: ['client.secret', 'client.credentials.client.secret'],
    jaas: ['clientSecret', 'client.secret'],
  },
  scope: { file: ['scope'], jaas: ['scope'] },
} as const;
const JAAS_EXTENSION = /^(?:extension_|sasl\.extension\.)/;
/** RFC 7628 allows no other characters, and `auth` carries the token. */
const EXTENSION = /^(?!auth=)[A-Za-z]+=[ -~]+$/;
/** These options of Strimzi only tune its timing, or say how it reads a token for its log. */
const HARMLESS =
  /^(?:(?:connect|read)\.timeout\.seconds|http\.retr[\w.]+|username\.claim|access\.token\.is\.jwt)$/;

/** A value, and where the user has written it. */
interface Found {
  readonly from: Properties;
  readonly key: string;
  readonly value: string;
}

/** @throws EvenkeelError `invalid_argument`, `limit_exceeded` or `not_found` */
export async function oauthSettingsOf(
  file: Properties,
): Promise<{ endpoint: TokenEndpoint; extensions: string[] }> {
  refuseOtherGrants(file);
  const options = jaasOptions(
    file,
    /\.OAuthBearerLoginModule$/,
    'oauthbearer.OAuthBearerLoginModule required clientId="…" clientSecret="…";',
  );
  const jaas = file.within(JAAS, options ?? new Map(), 'oauth.');
  const [url, id, secret, scope] = [
    find(file, jaas, 'url'),
    find(file, jaas, 'id'),
    find(file, jaas, 'secret'),
    find(file, jaas, 'scope'),
  ];
  const extensions = extensionsOf(file, jaas);
  const audience = jaas.get('audience');
  const tls = await endpointTlsOf(file, jaas);
  const unused = jaas.unread.find((key) => !HARMLESS.test(key));
  if (unused !== undefined) throw jaas.needsTools(unused, 'is set');
  // Strimzi's client encodes the credentials from its release 0.18 on, and Apache's does so only on request.
  const isStrimzi = file.get(HANDLER)?.startsWith('io.strimzi.') === true;
  const encodesHeader =
    file.choice(`${OWN}header.urlencode`, ['true', 'false'], String(isStrimzi)) === 'true';
  const isEncoded = encodesHeader && [id, secret].some(({ value }) => formEncoded(value) !== value);
  const endpoint = {
    url: urlOf(url),
    clientId: required(id, 'clientId'),
    clientSecret: required(secret, 'clientSecret'),
    encodesHeader,
    parameters: { ...(scope.value && { scope: scope.value }), ...(audience && { audience }) },
    tls,
    refusalNote:
      secret.from.quotesNote(secret.key) +
      (isEncoded
        ? `. If the endpoint does not expect them URL-encoded, set ${OWN}header.urlencode=false`
        : ''),
  };
  return { endpoint, extensions };
}

function refuseOtherGrants(file: Properties): void {
  for (const [key, known] of Object.entries(KNOWN_CLASSES)) {
    const name = file.get(key);
    if (name && !known.test(name)) throw file.needsTools(key, 'names a class of its own');
  }
  file.choice(`${OWN}method`, ['oidc'], 'oidc');
  file.choice(`${OWN}grant.type`, ['client_credentials'], 'client_credentials', 'tools');
  file.choice(`${OWN}metadata.authentication.type`, ['none'], 'none');
  const assertion = file.unread.find((key) => key.startsWith(`${OWN}assertion.`));
  if (assertion !== undefined) throw file.needsTools(assertion, 'is set');
}

function find(file: Properties, jaas: Properties, what: keyof typeof NAMES): Found {
  const among = (
    from: Properties,
    prefix: string,
    [first, ...more]: readonly [string, ...string[]],
  ): Found => {
    const key = from.nameAmong(prefix + first, ...more.map((name) => prefix + name));
    return { from, key, value: from.get(key) ?? '' };
  };
  const [outer, inner] = [among(file, OWN, NAMES[what].file), among(jaas, '', NAMES[what].jaas)];
  if (outer.value && inner.value && outer.value !== inner.value)
    throw jaas.error(inner.key, `contradicts ${outer.key}. Remove one of them`);
  return inner.value ? inner : outer;
}

function required({ from, key, value }: Found, option: string): string {
  if (value) return value;
  throw from.dialect === 'Java'
    ? from.error(JAAS, `lacks the option ${option}`)
    : from.error(key, 'is missing');
}

function urlOf({ from, key, value }: Found): URL {
  if (value === '') throw from.error(key, 'is missing. evenkeel needs it to ask for a token');
  const url = URL.canParse(value) && !/\s/.test(value) ? new URL(value) : null;
  if (url?.protocol === 'file:') throw from.needsTools(key, 'names a file');
  if (url === null || !/^https?:$/.test(url.protocol) || url.username || url.password)
    throw from.error(
      key,
      'must be like https://login.example.com/token, with no user in it and no comment after it',
    );
  return url;
}

/** Returns pairs like `logicalCluster=lkc-1`. */
function extensionsOf(file: Properties, jaas: Properties): string[] {
  const checked = (from: Properties, key: string, pair: string): string => {
    if (EXTENSION.test(pair)) return pair;
    throw from.error(
      key,
      'has an invalid extension. Its name must be letters other than auth, and its value ASCII',
    );
  };
  const list = `${OWN}extensions`;
  return [
    ...(file.get(list) ?? '')
      .split(',')
      .flatMap((pair) => (pair.trim() ? checked(file, list, pair.trim()) : [])),
    ...jaas.unread
      .filter((key) => JAAS_EXTENSION.test(key))
      .map((key) => checked(jaas, key, `${key.replace(JAAS_EXTENSION, '')}=${jaas.get(key)}`)),
  ];
}

/** In both kinds of client, the settings for the brokers' TLS do not apply to the token endpoint. */
async function endpointTlsOf(file: Properties, jaas: Properties): Promise<ConnectionOptions> {
  if (jaas.unread.some((key) => key.startsWith('ssl.'))) return (await tlsOf(jaas)).options;
  return { ...(await trustOf(file, ['https.ca.location', 'https.ca.pem'])), rejectUnauthorized: true };
}
