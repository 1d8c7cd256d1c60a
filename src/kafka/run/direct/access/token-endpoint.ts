// Asks for a token with client credentials. An endpoint may repeat a secret in its answer, so an error quotes only known codes.
import { once } from 'node:events';
import { request as httpRequest, type IncomingMessage } from 'node:http';
import { request as httpsRequest } from 'node:https';
import type { ConnectionOptions } from 'node:tls';
import * as oauth from 'oauth4webapi';
import type { Clock } from '../../../../platform/clock.ts';
import { fieldOf, messageOf } from '../../../../platform/thrown.ts';
import { sleep } from '../../../../platform/waits.ts';
import { LoginFailure, type Token } from './oauthbearer.ts';

/** All tries together must end before the 10 s that a connection has for its login. */
const TIMEOUT_MS = 8_000;
const PAUSES_MS = [100, 400, 1_600];
const MAX_ANSWER_BYTES = 1_000_000;
const ERROR_CODE =
  /^(?:invalid_(?:request|client|grant|scope|target|resource)|unauthorized_client|unsupported_grant_type|access_denied)$/;

export interface TokenEndpoint {
  readonly url: URL;
  readonly clientId: string;
  readonly clientSecret: string;
  /** RFC 6749 has the id and the secret URL-encoded in the header, but not every client does that. */
  readonly encodesHeader: boolean;
  readonly parameters: Readonly<Record<string, string>>;
  readonly tls: ConnectionOptions;
  /** What to add to the error if the endpoint refuses the credentials. */
  readonly refusalNote: string;
}

/** @throws LoginFailure */
export async function requestToken(endpoint: TokenEndpoint, clock: Clock): Promise<Token> {
  const deadline = new AbortController();
  const timer = clock.setTimeout(() => deadline.abort(), TIMEOUT_MS);
  try {
    for (let tries = 0; ; tries++) {
      try {
        return await ask(endpoint, deadline.signal);
      } catch (error) {
        const pauseMs = PAUSES_MS[tries];
        const mayPass = error instanceof LoginFailure && error.stage === 'connection';
        if (!mayPass || pauseMs === undefined || deadline.signal.aborted) throw error;
        await sleep(clock, pauseMs);
      }
    }
  } finally {
    clock.clearTimeout(timer);
  }
}

/** Encodes as Java's `URLEncoder` does. The library also encodes `-`, `.` and `_`, which fails at an endpoint that decodes nothing. */
export function formEncoded(text: string): string {
  return new URLSearchParams({ '': text }).toString().slice(1);
}

async function ask(endpoint: TokenEndpoint, signal: AbortSignal): Promise<Token> {
  const { url, clientId, clientSecret } = endpoint;
  const name = `the token endpoint at ${url.host}`;
  const server = { issuer: url.origin, token_endpoint: url.href };
  const client = { client_id: clientId };
  const pair = [clientId, clientSecret].map(endpoint.encodesHeader ? formEncoded : String).join(':');
  const authentication: oauth.ClientAuth = (_server, _client, _body, headers) =>
    headers.set('authorization', `Basic ${Buffer.from(pair).toString('base64')}`);
  const response = await oauth
    .clientCredentialsGrantRequest(server, client, authentication, endpoint.parameters, {
      [oauth.allowInsecureRequests]: url.protocol === 'http:',
      [oauth.customFetch]: (_url, request) => post(endpoint, request, signal),
    })
    .catch((error: unknown) => {
      const reason = signal.aborted ? `it took over ${TIMEOUT_MS / 1_000} s` : messageOf(error).trim();
      const advice = /certificate/.test(reason)
        ? `. Its authority belongs into https.ca.location for librdkafka, or the option ssl.truststore.location of sasl.jaas.config for Java`
        : '';
      throw new LoginFailure('connection', `${name} has not answered: ${reason}${advice}`);
    });
  const body: unknown = await response.json().catch(() => null);
  if (!response.ok)
    throw failureOf(name, response.status, String(fieldOf(body, 'error')), endpoint.refusalNote);
  // Like Kafka's clients, this ignores the rest of the answer. The library would refuse an ID token of an issuer that it does not know.
  const needed = {
    access_token: fieldOf(body, 'access_token'),
    expires_in: fieldOf(body, 'expires_in') ?? undefined,
    token_type: 'bearer',
  };
  const token = await oauth
    .processClientCredentialsResponse(server, client, Response.json(needed))
    .catch(() => null);
  if (token === null || !/^[!-~]+$/.test(token.access_token))
    throw new LoginFailure(
      'login',
      `${name} has answered without a valid token. Check its URL in --command-config`,
    );
  return { value: token.access_token, lifetimeMs: (token.expires_in ?? 0) * 1_000 };
}

function failureOf(name: string, status: number, code: string, note: string): LoginFailure {
  const isKnown = ERROR_CODE.test(code);
  const answer = `${name} has answered with HTTP ${status}${isKnown ? ` and ${code}` : ''}`;
  if (status >= 500 || status === 408 || status === 429) return new LoginFailure('connection', answer);
  const suspects =
    isKnown || [400, 401, 403].includes(status) ? "the client's id, secret and scope" : 'its URL';
  return new LoginFailure('login', `${answer}. Check ${suspects} in --command-config${note}`);
}

/** Node's `fetch` takes no certificates. This follows no redirect, so the secret goes nowhere else. */
async function post(
  { url, tls }: TokenEndpoint,
  { headers, body }: oauth.CustomFetchOptions<'POST', URLSearchParams>,
  signal: AbortSignal,
): Promise<Response> {
  const send = url.protocol === 'https:' ? httpsRequest : httpRequest;
  const request = send(url, { ...tls, method: 'POST', headers, signal, agent: false });
  // After the response has begun, its stream reports the errors.
  request.on('error', () => {}).end(body.toString());
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  let bytes = Buffer.alloc(0);
  for await (const chunk of response) {
    bytes = Buffer.concat([bytes, chunk as Buffer]);
    if (bytes.length > MAX_ANSWER_BYTES) throw new Error('its answer is too large');
  }
  return new Response(bytes.length === 0 ? null : bytes, { status: response.statusCode! });
}
