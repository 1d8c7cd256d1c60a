// A command outlasts its logins, and the files from which it has read them.
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import type { TlsOptions } from 'node:tls';
import { API } from 'kafka-ts';
import { describe, expect, it, onTestFinished } from 'vitest';
import { socketsWith } from '../../../../../src/kafka/run/direct/connections.ts';
import { createSystemClock } from '../../../../../src/platform/clock.ts';
import { answerToLogin, CALLS, MUTUAL, saved, textOf, TLS } from './login-rig.ts';
import { isSameApi, listen, recorded, type Recording } from './recorded-broker.ts';

const PLAIN = 'security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.username=op\nsasl.password=';
const ALL_TOPICS = { topics: null, allowTopicAutoCreation: false };
const LISTED = recorded('Metadata', 'all topics');
const HIDDEN = recorded('Metadata', 'without ACLs: all topics, which hides them');

interface Scene {
  readonly tls?: TlsOptions;
  readonly granted?: Recording;
  readonly denied?: Recording;
}

/** Starts a broker that answers one call, and a client with the file at this path. */
async function start(commandConfig: string, { tls, granted = LISTED, denied = HIDDEN }: Scene = {}) {
  const sessions = new Map<Socket, string>();
  const broker = {
    /** The password or the token of each login. */
    logins: [] as string[],
    /** What became of each call. */
    calls: [] as string[],
    accepts: (_secret: string): boolean => true,
    grants: (_secret: string): boolean => true,
    expired: new Set<Socket>(),
    expire: () => sessions.forEach((_, socket) => broker.expired.add(socket)),
    close: () => sessions.forEach((_, socket) => socket.destroy()),
  };
  const port = await listen((request, socket) => {
    if (!sessions.has(socket)) sessions.set(socket, '');
    if (isSameApi(request, granted.request)) {
      const isGranted = !broker.expired.has(socket) && broker.grants(sessions.get(socket)!);
      broker.calls.push(isGranted ? 'granted' : 'denied');
      return (isGranted ? granted : denied).response;
    }
    const logIn = (message: string) => {
      const secret = /(?:Bearer |op\0)([\w-]+)/.exec(message)![1]!;
      sessions.set(socket, secret);
      broker.logins.push(secret);
      return broker.accepts(secret) ? '' : null;
    };
    return CALLS.find((call) => isSameApi(call.request, request))?.response ?? answerToLogin(request, logIn);
  }, tls);
  const [time, notes] = [{ nowMs: 0 }, [] as string[]];
  const clock = { ...createSystemClock(), now: () => time.nowMs };
  const transport = await socketsWith({ commandConfig, clock, note: (text) => notes.push(text) });
  onTestFinished(() => transport.close());
  const send = (api, request, host = tls ? 'localhost' : '127.0.0.1') =>
    transport.send({ host, port }, api, request);
  const list = (host?: string) =>
    send(API.METADATA, ALL_TOPICS, host).then(
      (response) => ((response as { topics: unknown[] }).topics.length > 0 ? 'listed' : 'empty'),
      (error) => `${error.stage}: ${error.message}`,
    );
  return { broker, time, notes, send, list };
}

describe('a login that has expired', () => {
  it.each([
    ['a listing of topics', API.METADATA, ALL_TOPICS, LISTED, HIDDEN],
    [
      'a listing of moves',
      API.LIST_PARTITION_REASSIGNMENTS,
      { timeoutMs: 1, topics: null },
      recorded('ListPartitionReassignments', 'a move in flight'),
      recorded('ListPartitionReassignments', 'without ACLs: list'),
    ],
    [
      'a change of settings',
      API.INCREMENTAL_ALTER_CONFIGS,
      { resources: [], validateOnly: false },
      recorded('IncrementalAlterConfigs', 'delete lists'),
      recorded('IncrementalAlterConfigs', 'without ACLs: a topic'),
    ],
  ])('is renewed when the broker denies %s', async (_, api, request, granted, denied) => {
    const { broker, send } = await start(saved(`${PLAIN}one`), { granted, denied });
    const before = await send(api, request);
    broker.expire();
    expect(await send(api, request)).toEqual(before);
    expect(broker.calls).toEqual(['granted', 'denied', 'granted']);
  });

  it('is renewed once for all the requests that share its connection', async () => {
    const { broker, list } = await start(saved(`${PLAIN}one`));
    await list();
    broker.expire();
    const outcomes = await Promise.all([list(), list(), list()]);
    expect({ outcomes, logins: broker.logins }).toEqual({
      outcomes: ['listed', 'listed', 'listed'],
      logins: ['one', 'one'],
    });
  });

  async function startWithIssuer() {
    const issuer = { count: 0, refuses: false };
    const server = createServer((_, response) =>
      issuer.refuses
        ? response.writeHead(400).end()
        : response.end(JSON.stringify({ access_token: `token-${++issuer.count}`, expires_in: 1e6 })),
    );
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void server.close());
    const started = await start(
      saved(
        `security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\nsasl.oauthbearer.method=oidc\nsasl.oauthbearer.client.id=op\nsasl.oauthbearer.client.secret=s\nsasl.oauthbearer.token.endpoint.url=http://127.0.0.1:${(server.address() as AddressInfo).port}`,
      ),
    );
    await started.list();
    return { ...started, issuer };
  }

  it('gets a new token if the broker denies one that should still last, and keeps it over a close', async () => {
    const { broker, list } = await startWithIssuer();
    broker.grants = (token) => token !== 'token-1';
    expect(await list()).toBe('listed');
    broker.close();
    expect(await list()).toBe('listed');
    expect(broker.logins).toEqual(['token-1', 'token-2', 'token-2']);
  });

  it('gets only one new token for the denials of a missing ACL', async () => {
    const { broker, list, issuer } = await startWithIssuer();
    broker.grants = () => false;
    expect([await list(), await list(), await list(), issuer.count]).toEqual(['empty', 'empty', 'empty', 2]);
  });

  it('keeps a token that still lasts, if the endpoint gives no new one after a denial', async () => {
    const { broker, list, issuer } = await startWithIssuer();
    issuer.refuses = true;
    broker.grants = () => broker.logins.length > 1;
    expect([await list(), broker.logins]).toEqual(['listed', ['token-1', 'token-1']]);
  });

  it('is not the cause if a new login is denied too', async () => {
    const { broker, list } = await start(saved(`${PLAIN}one`));
    broker.grants = () => false;
    expect({ outcome: await list(), calls: broker.calls }).toEqual({
      outcome: 'empty',
      calls: ['denied', 'denied'],
    });
  });
});

describe('a new connection', () => {
  it('takes the password that the file has now', async () => {
    const path = saved(`${PLAIN}one`);
    const { broker, list, notes } = await start(path);
    await list();
    writeFileSync(path, `${PLAIN}two`);
    broker.close();
    expect({ outcome: await list(), logins: broker.logins, notes }).toEqual({
      outcome: 'listed',
      logins: ['one', 'two'],
      notes: [],
    });
  });

  it.each([
    ['trust store', TLS, 'ssl.truststore.location', textOf('other-ca.pem'), textOf('ca.pem')],
    [
      'key store',
      MUTUAL,
      'ssl.keystore.location',
      textOf('ca.pem'),
      ['ec.key', 'ec.pem', 'issuer.pem'].map(textOf).join(''),
    ],
  ])('takes the %s that is on the disk now', async (_, tls, key, before, after) => {
    const path = saved(before, 'store.pem');
    const trust = `ssl.truststore.location=${saved(textOf('ca.pem'))}`;
    const { list } = await start(saved(`security.protocol=SSL\n${trust}\n${key}=${path}`), { tls });
    expect(await list()).toMatch(/^connection: /);
    writeFileSync(path, after);
    expect(await list()).toBe('listed');
  });

  it.each([
    ['is missing', null],
    ['is empty', ''],
    ['ends within a name', PLAIN.slice(0, -5)],
    ['ends within the password', `${PLAIN}tw`],
  ])('takes the last settings that worked, with one note, while the file %s', async (_, text) => {
    const path = saved(`${PLAIN}one`);
    const { broker, list, notes } = await start(path);
    broker.accepts = broker.grants = (password) => password === 'one' || password === 'two';
    await list();
    if (text === null) rmSync(path);
    else writeFileSync(path, text);
    const reconnect = async () => (broker.close(), `${await list()} with ${broker.logins.at(-1)}`);
    expect([await reconnect(), await reconnect()]).toEqual(['listed with one', 'listed with one']);
    writeFileSync(path, `${PLAIN}two`);
    expect(await reconnect()).toBe('listed with two');
    expect(notes).toEqual([expect.stringContaining('goes on with the earlier settings')]);
  });

  it.skipIf(process.platform === 'win32')('does not read a pipe again', async () => {
    const path = `${saved('')}.pipe`;
    execFileSync('mkfifo', [path]);
    spawn('cp', [saved(`${PLAIN}one`), path]);
    const { broker, list } = await start(path);
    await list();
    broker.close();
    expect({ outcome: await list(), logins: broker.logins }).toEqual({
      outcome: 'listed',
      logins: ['one', 'one'],
    });
  });
});

describe('a refused login', () => {
  it('is final if the broker has never accepted one', async () => {
    const { broker, list } = await start(saved(`${PLAIN}one`));
    broker.accepts = () => false;
    expect(await list()).toMatch(/^login: SASL_AUTHENTICATION_FAILED/);
  });

  it('at a new address is final only if the known addresses still accept it', async () => {
    const { broker, list } = await start(saved(`${PLAIN}one`));
    await list();
    broker.accepts = () => false;
    expect(await list('localhost')).toMatch(/^login: /);
    broker.close();
    await list();
    expect(await list('localhost')).toMatch(/^connection: .*has worked before/);
  });

  it('that has worked before is tried again after a minute, or as soon as the file changes', async () => {
    const path = saved(`${PLAIN}one`);
    const { broker, list, time } = await start(path);
    await list();
    broker.accepts = (password) => password === 'two';
    broker.close();
    const counts: number[] = [];
    for (time.nowMs of [0, 59_000, 61_000, 62_000]) {
      expect(await list()).toMatch(/^connection: SASL_AUTHENTICATION_FAILED.*has worked before/);
      counts.push(broker.logins.length);
    }
    writeFileSync(path, `${PLAIN}two`);
    expect({ counts, outcome: await list() }).toEqual({ counts: [2, 2, 3, 3], outcome: 'listed' });
  });
});
