// A broker on loopback to log in to. stores/make.sh has made the key stores.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import type { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TlsOptions } from 'node:tls';
import { expect, onTestFinished } from 'vitest';
import { withClient } from '../../../../../src/kafka/index.ts';
import { createSystemClock } from '../../../../../src/platform/clock.ts';
import { isSameApi, listen, recorded, withPorts } from './recorded-broker.ts';

export const pathOf = (name: string) => join(import.meta.dirname, 'stores', name);
export const textOf = (name: string) => readFileSync(pathOf(name), 'utf8');
export const TLS = { key: textOf('server.key'), cert: textOf('server.pem') + textOf('issuer.pem') };
export const MUTUAL = { ...TLS, ca: textOf('ca.pem'), requestCert: true };
const LOGIN = recorded('SaslAuthenticate', 'log in with PLAIN, valid for 8 s');
const REFUSAL = recorded('SaslAuthenticate', 'error: a wrong password');
export const CALLS = [
  recorded('ApiVersions', 'versions'),
  recorded('SaslHandshake', 'log in with PLAIN, valid for 8 s'),
  recorded('Metadata', 'only the brokers'),
  recorded('DescribeCluster', 'all brokers live'),
];

export interface Server {
  readonly tls?: TlsOptions;
  readonly host?: string;
  /** Answers a step of the login, or refuses it with `null`. */
  readonly login?: (message: string) => string | null;
  readonly onRequest?: (request: string, socket: Socket) => void;
}

/** Lists the brokers with this file, and returns `ok` or the error. */
export async function connect(
  properties: string | Buffer,
  { tls, host = tls ? 'localhost' : '127.0.0.1', login, onRequest }: Server = {},
): Promise<string> {
  const port: number = await listen((request, socket) => {
    onRequest?.(request, socket);
    if (!isSameApi(request, LOGIN.request))
      return withPorts(CALLS.find((call) => isSameApi(call.request, request))!.response, () => port);
    return answerToLogin(request, login!);
  }, tls);
  const options = {
    bootstrapServer: `${host}:${port}`,
    commandConfig: saved(properties),
    env: {},
    clock: createSystemClock(),
    note() {},
  };
  const outcome = await withClient('direct', options, (client) => client.list(['brokers'], {})).then(
    () => 'ok',
    (error) => `${error.code}: ${error.message}`,
  );
  // Every secret of the tests has this word, which a message may use only as a word of its own or in a setting's name.
  expect(outcome.replaceAll(/client\.secret|id, secret and/g, '')).not.toContain('secret');
  return outcome;
}

/** Returns the response to a step of a login, both in hex. */
export function answerToLogin(request: string, login: NonNullable<Server['login']>): string {
  // The header, the client's id and a length of one or two bytes come before the message.
  const body = Buffer.from(request, 'hex').subarray(23, -1);
  const answer = login(body.subarray(body[0]! < 0x80 ? 1 : 2).toString());
  return answer === null ? REFUSAL.response : loginResponse(answer);
}

function loginResponse(message: string): string {
  const body = `${'00'.repeat(8)}${(message.length + 1).toString(16).padStart(2, '0')}${Buffer.from(message).toString('hex')}${'00'.repeat(9)}`;
  return (body.length / 2).toString(16).padStart(8, '0') + body;
}

/** Saves a file for the present test, and returns its path. */
export function saved(content: string | Buffer, name = 'client.properties'): string {
  const home = mkdtempSync(join(tmpdir(), 'evenkeel-kafka-'));
  onTestFinished(() => rmSync(home, { recursive: true }));
  const path = join(home, name);
  writeFileSync(path, content);
  return path;
}
