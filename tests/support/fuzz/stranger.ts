import { connect as connectPlain, type Socket } from 'node:net';
import { duplexPair } from 'node:stream';
import { connect as connectTls, createSecureContext } from 'node:tls';
import { JSON_SUBPROTOCOL, MSGPACK_SUBPROTOCOL } from '../../../src/protocol/index.ts';
import { encodePeerFrame } from '../../../src/wire/peer/codec.ts';
import { PEER_SUBPROTOCOL } from '../../../src/wire/peer/lanes.ts';
import type { Dice } from './dice.ts';
import { helloOf, identityOf } from '../clients/peer-client.ts';
import { spoilBytes, spoilJson } from './spoil.ts';

/** The node may wait for the rest of an input. After this time the stranger sends its end, and the node must close. */
const PATIENCE_MS = 100;
const TOKEN = `evk_${'0'.repeat(16)}_${'1'.repeat(64)}`;
const CREATE = {
  jsonrpc: '2.0',
  id: 1,
  method: 'resource.create',
  params: { kind: 'cache', name: 'fuzz', shards: 1 },
};
const REGISTER = { id: 1, type: 'register', clusterId: 'test', broker: { id: 'b1' }, token: TOKEN };
const HEADERS = [
  ...[TOKEN, 'e30.e30.', 'x'.repeat(9_000), ''].map((token) => `authorization: Bearer ${token}`),
  `sec-websocket-protocol: evenkeel.rpc.v1, evenkeel.bearer.${TOKEN}`,
  ...['origin: null', 'sec-fetch-site: cross-site', 'transfer-encoding: chunked', 'expect: 100-continue'],
  ...['accept: */*', 'cookie: __proto__=1', 'upgrade: h2c'],
];
const secureContext = createSecureContext();
const clientHello = await new Promise<Buffer>((resolve) => {
  const [near, far] = duplexPair();
  const client = connectTls({ socket: near }).on('error', () => {});
  far.once('data', (bytes: Buffer) => {
    resolve(bytes);
    client.destroy();
  });
});

/** One connection without valid credentials to a secured node on this machine. Resolves with all that the node sent. */
export function visit(
  dice: Dice,
  ports: { readonly client: number; readonly peer: number },
): Promise<string> {
  const isPeer = dice.below(4) === 0;
  const at = { host: '127.0.0.1', port: isPeer ? ports.peer : ports.client };
  const kind = dice.pick(['handshake', 'plain', 'headers', 'frames'] as const);
  const bytes = {
    handshake: () => spoilBytes(dice, clientHello),
    plain: () => spoilBytes(dice, request(dice)),
    headers: () => spoilBytes(dice, request(dice)),
    frames: () => upgradeAndFrame(dice, isPeer),
  }[kind]();
  const isTls = kind === 'headers' || kind === 'frames';
  const resets = !isTls && dice.below(4) === 0;
  return new Promise((resolve) => {
    let heard = '';
    const send = (): void => {
      socket.setTimeout(PATIENCE_MS, () => socket.end()).write(bytes);
      if (resets) socket.resetAndDestroy();
    };
    const socket: Socket = isTls
      ? connectTls({ ...at, secureContext, rejectUnauthorized: false }, send)
      : connectPlain(at, send);
    socket.on('data', (data: Buffer) => (heard += data.toString('latin1')));
    socket.on('error', () => {}).once('close', () => resolve(heard));
  });
}

function request(dice: Dice): Buffer {
  const line = dice.pick(['POST /rpc', 'GET /v1/brokers', 'GET /metrics', 'GET /livez?x', 'CONNECT x:1']);
  const body = JSON.stringify(CREATE);
  const headers = [dice.pick(HEADERS), dice.pick(HEADERS), 'content-type: application/json'];
  if (dice.below(4) === 0) return upgrade('/rpc', ...headers);
  return Buffer.from(head(line, ...headers, `content-length: ${body.length}`) + body);
}

function upgradeAndFrame(dice: Dice, isPeer: boolean): Buffer {
  const hello = encodePeerFrame(helloOf(identityOf('n2'), 'n1', 'control'));
  const [path, subprotocol, payload] = isPeer
    ? ['/peer', PEER_SUBPROTOCOL, hello]
    : dice.pick<[string, string, Uint8Array | string]>([
        ['/rpc', 'evenkeel.rpc.v1', spoilJson(dice, CREATE)],
        ['/broker', JSON_SUBPROTOCOL, spoilJson(dice, REGISTER)],
        ['/broker', MSGPACK_SUBPROTOCOL, spoilBytes(dice, hello)],
      ]);
  // A final frame with a length of 64 bits and a mask of zeros (RFC 6455, 5.2).
  const frame = Buffer.concat([Buffer.alloc(14), Buffer.from(payload)]);
  frame.set([typeof payload === 'string' ? 0x81 : 0x82, 0xff]);
  frame.writeUInt32BE(frame.length - 14, 6);
  if (dice.below(3) === 0) frame[dice.below(14)] = dice.below(256);
  return Buffer.concat([upgrade(path, `sec-websocket-protocol: ${subprotocol}`), frame]);
}

function upgrade(path: string, ...headers: string[]): Buffer {
  const key = ['sec-websocket-version: 13', `sec-websocket-key: ${'A'.repeat(22)}==`];
  return Buffer.from(head(`GET ${path}`, 'connection: upgrade', 'upgrade: websocket', ...key, ...headers));
}

function head(line: string, ...headers: string[]): string {
  return [`${line} HTTP/1.1`, 'host: localhost', ...headers, '', ''].join('\r\n');
}
