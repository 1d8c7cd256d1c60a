// Logs in with OAUTHBEARER, with a token endpoint on loopback.
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer as createHttpsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { describe, expect, it, onTestFinished } from 'vitest';
import { readAccess } from '../../../../../src/kafka/run/direct/access/access.ts';
import { createSystemClock, type Clock } from '../../../../../src/platform/clock.ts';
import { connect, pathOf, saved, TLS } from './login-rig.ts';

const BASE = 'security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\n';
const PACKAGE = 'org.apache.kafka.common.security.oauthbearer';
const HANDLER = 'sasl.login.callback.handler.class';
const REFUSED = '{"status":"invalid_token"}';
const jaas = (options: string) => `sasl.jaas.config=${PACKAGE}.OAuthBearerLoginModule required ${options};\n`;
const java = (url: string, options = '') =>
  `${BASE}${HANDLER}=${PACKAGE}.OAuthBearerLoginCallbackHandler\nsasl.oauthbearer.token.endpoint.url=${url}\n${jaas(`clientId="op" clientSecret="a+secret" ${options}`)}`;
const librdkafka = (url: string) =>
  `${BASE}sasl.oauthbearer.method=oidc\nsasl.oauthbearer.token.endpoint.url=${url}\nsasl.oauthbearer.client.id=op\nsasl.oauthbearer.client.secret=a+secret\n`;

type Answer = readonly [status: number, body: unknown] | 'silence';

/** Starts an endpoint that gives these answers first, and then numbered tokens. */
async function endpoint(answers: Answer[] = [], scheme = 'http') {
  const requests: string[] = [];
  const serve = async (request: IncomingMessage, response: ServerResponse) => {
    const count = requests.push(`${atob(request.headers.authorization!.slice(6))} ${await text(request)}`);
    const answer = answers.shift() ?? [
      200,
      { access_token: `secret-${count}`, token_type: 'Bearer', expires_in: 100 },
    ];
    if (answer !== 'silence')
      response.writeHead(answer[0], { location: '/other' }).end(JSON.stringify(answer[1]));
  };
  const server = (scheme === 'http' ? createServer() : createHttpsServer(TLS)).on(
    'request',
    (request, response) => void serve(request, response),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  return { url: `${scheme}://localhost:${(server.address() as AddressInfo).port}/token`, requests, server };
}

/** Returns a function that logs in once, and returns the token or the failure. Pauses take no time, and the deadline passes on request. */
async function client(url: string) {
  const time = { nowMs: 0, passDeadline() {} };
  const system = createSystemClock();
  const clock: Clock = {
    ...system,
    wallNow: () => time.nowMs,
    setTimeout(callback, delayMs) {
      if (delayMs < 5_000) return system.setTimeout(callback, 0);
      time.passDeadline = callback;
      return system.setTimeout(() => {}, 0);
    },
  };
  const { sasl } = await readAccess(saved(java(url)), clock);
  const logIn = async (challenge = '') => {
    let token = '';
    const sendRequest = async (_: unknown, { authBytes }) => {
      token ||= /Bearer ([\w-]+)/.exec(String(authBytes))![1]!;
      return { authBytes: Buffer.from(challenge) };
    };
    return sasl!.authenticate({ sendRequest }).then(
      () => token,
      (error) => `${error.stage}: ${error.message}`,
    );
  };
  return { time, logIn };
}

it.each<[string, (url: string) => string]>([
  ['Java', (url) => java(url, 'scope="a b" extension_pool="p-1"')],
  [
    'Kafka 3.1',
    (url) => java(url, 'scope="a b" extension_pool="p-1"').replace('.OAuthBearerLoginC', '.secured$&'),
  ],
  [
    'Kafka 4.1',
    (url) =>
      `${BASE}${jaas('extension_pool=p-1')}sasl.oauthbearer.token.endpoint.url=${url}\nsasl.oauthbearer.jwt.retriever.class=${PACKAGE}.ClientCredentialsJwtRetriever\nsasl.oauthbearer.client.credentials.client.id=op\nsasl.oauthbearer.client.credentials.client.secret=a+secret\nsasl.oauthbearer.scope=a b`,
  ],
  [
    'Strimzi',
    (url) =>
      `${BASE}${HANDLER}=io.strimzi.kafka.oauth.client.JaasClientOauthLoginCallbackHandler\n${jaas(`oauth.token.endpoint.uri="${url}" oauth.client.id=op oauth.client.secret="a+secret" oauth.scope="a b" oauth.sasl.extension.pool=p-1`)}`,
  ],
  [
    'librdkafka',
    (url) => `${librdkafka(url)}sasl.oauthbearer.scope=a b\nsasl.oauthbearer.extensions=pool=p-1`,
  ],
])('logs in with the settings of %s', async (name, fileFor) => {
  const { url, requests } = await endpoint();
  const logins: string[] = [];
  const outcome = await connect(fileFor(url), { login: (message) => (logins.push(message), '') });
  expect({ outcome, requests, logins }).toEqual({
    outcome: 'ok',
    requests: [`op:a${name === 'Strimzi' ? '%2B' : '+'}secret scope=a+b&grant_type=client_credentials`],
    logins: ['n,,\u0001auth=Bearer secret-1\u0001pool=p-1\u0001\u0001'],
  });
});

it('encodes the credentials and names an audience on request', async () => {
  const { url, requests } = await endpoint();
  await connect(`${java(url, 'oauth.audience=kafka')}sasl.oauthbearer.header.urlencode=true`, {
    login: () => '',
  });
  expect(requests).toEqual(['op:a%2Bsecret audience=kafka&grant_type=client_credentials']);
});

it.each([
  ['', 'my-op_1.*:a%2Bb%2F+%7Esecret%3D'],
  ['sasl.oauthbearer.header.urlencode=false', 'my-op_1.*:a+b/ ~secret='],
])(
  "encodes the credentials of Strimzi's handler as Java does, unless told not to: case %#",
  async (more, sent) => {
    const { url, requests } = await endpoint();
    const options = `oauth.token.endpoint.uri="${url}" oauth.client.id="my-op_1.*" oauth.client.secret="a+b/ ~secret="`;
    await connect(
      `${BASE}${HANDLER}=io.strimzi.kafka.oauth.client.JaasClientOauthLoginCallbackHandler\n${jaas(options)}${more}`,
      { login: () => '' },
    );
    expect(requests).toEqual([`${sent} grant_type=client_credentials`]);
  },
);

it('takes a challenge for a refusal, and acknowledges it', async () => {
  const { url } = await endpoint();
  const logins: string[] = [];
  const outcome = await connect(java(url), {
    login: (message) => (logins.push(message) === 1 ? REFUSED : null),
  });
  expect(outcome).toMatch(/has refused a new token \(invalid_token\)/);
  expect(logins.slice(1)).toEqual(['\u0001']);
});

it.each<[string, (url: string) => string, RegExp]>([
  ['a trust store', (url) => java(url, `ssl.truststore.location="${pathOf('trust.jks')}"`), /^ok$/],
  [
    "Strimzi's trust store",
    (url) => java(url, `oauth.ssl.truststore.location="${pathOf('ca.pem')}" oauth.ssl.truststore.type=PEM`),
    /^ok$/,
  ],
  ['a CA file', (url) => `${librdkafka(url)}https.ca.location=${pathOf('ca.pem')}`, /^ok$/],
])('trusts an endpoint by %s', async (_, fileFor, outcome) => {
  expect(await connect(fileFor((await endpoint([], 'https')).url), { login: () => '' })).toMatch(outcome);
});

describe('a token', () => {
  it('serves all connections, until most of its lifetime has passed', async () => {
    const { time, logIn } = await client((await endpoint()).url);
    const tokens = await Promise.all([logIn(), logIn()]);
    for (time.nowMs of [79_000, 81_000, 82_000]) tokens.push(await logIn());
    expect(tokens).toEqual(['secret-1', 'secret-1', 'secret-1', 'secret-2', 'secret-2']);
  });

  it('is replaced if a broker no longer accepts it', async () => {
    const { logIn } = await client((await endpoint()).url);
    expect([await logIn(), await logIn(REFUSED), await logIn()]).toEqual([
      'secret-1',
      'connection: it no longer accepts the token (invalid_token)',
      'secret-2',
    ]);
  });

  it('needs neither a type nor a lifetime, and may come with an ID token', async () => {
    const { logIn } = await client(
      (await endpoint([[200, { access_token: 'bare', id_token: 'a.b.c' }]])).url,
    );
    expect([await logIn(), await logIn()]).toEqual(['bare', 'secret-2']);
  });
});

describe('an endpoint', () => {
  const down: Answer = [503, 'a+secret'];

  it.each<[Answer, RegExp]>([
    [
      [401, { error: 'invalid_client', error_description: 'a+secret' }],
      /HTTP 401 and invalid_client\. Check the client's id/,
    ],
    [[400, { error: 'a+secret' }], /HTTP 400\. Check the client's id/],
    [[404, null], /HTTP 404\. Check its URL/],
    [[307, null], /HTTP 307\. Check its URL/],
    [[200, { token: 'a+secret' }], /without a valid token/],
    [[200, { access_token: 'a+secret\u0001a=b' }], /without a valid token/],
  ])('that answers %j is asked once, and not quoted', async (answer, message) => {
    const { url, requests } = await endpoint([answer]);
    const outcome = await (await client(url)).logIn();
    expect(outcome).toMatch(message);
    expect(outcome).toMatch(/^login: (?!.*a\+secret)/);
    expect(requests).toHaveLength(1);
  });

  it('that is down is asked again, also at the next login', async () => {
    const { logIn } = await client((await endpoint([down, down, down, down, down])).url);
    expect([await logIn(), await logIn()]).toEqual([
      expect.stringMatching(/^connection: .* HTTP 503$/),
      'secret-6',
    ]);
  });

  it('that stays silent is named', async () => {
    const { url, server } = await endpoint(['silence']);
    const { time, logIn } = await client(url);
    server.on('request', () => time.passDeadline());
    expect(await logIn()).toMatch(
      /^connection: the token endpoint at localhost:\d+ has not answered: it took over 8 s$/,
    );
  });

  it('that is not trusted never sees the credentials', async () => {
    const { url, requests } = await endpoint([], 'https');
    expect(await (await client(url)).logIn()).toMatch(/certificate.*https\.ca\.location/);
    expect(requests).toEqual([]);
  });
});

const UNUSED_URL = 'http://localhost/token';

it.each<[string, RegExp]>([
  [
    librdkafka(UNUSED_URL).replace('=OAUTHBEARER', '='),
    /sasl\.mechanism .* is missing, and sasl\.oauthbearer/,
  ],
  [java(''), /token\.endpoint\.url .* is missing/],
  [java('file:///token'), /token\.endpoint\.url .* names a file.*--via tools$/],
  [java('https://op:secret@localhost/'), /token\.endpoint\.url .* with no user in it/],
  [java(UNUSED_URL).replace('clientId="op"', ''), /sasl\.jaas\.config .* lacks the option clientId/],
  [
    `${java(UNUSED_URL)}${HANDLER}=software.amazon.msk.auth.iam.IAMOAuthBearerLoginCallbackHandler`,
    /handler\.class .*--via tools$/,
  ],
  [
    java(UNUSED_URL, 'oauth.refresh.token=secret'),
    /oauth\.refresh\.token of sasl\.jaas\.config .*--via tools$/,
  ],
  [java(UNUSED_URL, 'extension_auth=secret'), /extension_auth of .* invalid extension/],
  [`${java(UNUSED_URL)}sasl.oauthbearer.client.secret=other-secret`, /clientSecret of .* contradicts/],
  [`${java(UNUSED_URL)}sasl.oauthbearer.assertion.file=a`, /assertion\.file .*--via tools$/],
  [librdkafka(UNUSED_URL).replace('a+secret', ''), /client\.secret .* is missing$/],
  [librdkafka(UNUSED_URL).replace('oidc', 'default'), /method .* is default, and not oidc$/],
  [`${librdkafka(UNUSED_URL)}sasl.oauthbearer.config=principal=op`, /sasl\.oauthbearer\.config .* no effect/],
])('a setting of OAuth is refused by its name: case %#', async (properties, outcome) => {
  const reason = await readAccess(saved(properties)).then(
    () => 'ok',
    (error: Error) => error.message,
  );
  expect(reason).toMatch(outcome);
  expect(reason).not.toMatch(/[^.]secret/);
});
