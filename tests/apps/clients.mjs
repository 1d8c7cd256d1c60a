// A client of one list, for each kind of app. A call resolves only if the app has acknowledged it.
import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from '@modelcontextprotocol/sdk/client/index.js';
import { StreamableHTTPClientTransport } from '@modelcontextprotocol/sdk/client/streamableHttp.js';
import { io } from 'socket.io-client';

const JSON_TYPE = { 'content-type': 'application/json' };
const SLOW_MS = 10_000;

async function ask(url, options) {
  const answer = await fetch(url, options);
  const text = await answer.text();
  if (!answer.ok) throw new Error(`${answer.status} ${text}`);
  return text;
}

/** Sends a body in twenty parts, over eight seconds. */
async function upload(url, options) {
  const whole = new Request(url, { method: 'POST', ...options });
  const bytes = new Uint8Array(await whole.arrayBuffer());
  async function* parts() {
    const size = Math.ceil(bytes.length / 20);
    for (let at = 0; at < bytes.length; at += size) yield sleep(400, bytes.subarray(at, at + size));
  }
  return ask(url, { method: 'POST', headers: whole.headers, body: parts(), duplex: 'half' });
}

function asJson(item) {
  return { headers: JSON_TYPE, body: JSON.stringify({ item, padding: 'x'.repeat(200_000) }) };
}

function asForm(item) {
  const body = new FormData();
  body.set('item', item);
  body.set('file', new Blob([new Uint8Array(2_000_000)]));
  return { body };
}

const http = (encode) => (origin, key) => {
  const url = `${origin}/lists/${key}`;
  const add = (item, waitMs = 0) =>
    ask(url, { method: 'POST', headers: JSON_TYPE, body: JSON.stringify({ item, waitMs }) });
  const open = new AbortController();
  const listen = async () => {
    while (!open.signal.aborted) await ask(`${url}/events`, { signal: open.signal }).catch(() => sleep(100));
  };
  void listen();
  return {
    add,
    slow: [(item) => add(item, SLOW_MS), (item) => upload(url, encode(item))],
    read: () => ask(url).then(JSON.parse),
    close: () => open.abort(),
  };
};

async function mcp(origin, key) {
  const url = new URL(`${origin}/lists/${key}`);
  const client = new Client({ name: 'test', version: '1' });
  // It opens an event stream.
  await client.connect(new StreamableHTTPClientTransport(url));
  const call = async (name, given) => {
    const { isError, content } = await client.callTool({ name, arguments: given }, undefined, {
      timeout: 2 * SLOW_MS,
    });
    if (isError) throw new Error(content[0].text);
    return JSON.parse(content[0].text);
  };
  const uploadCall = async (item) => {
    const params = { name: 'add', arguments: { item, waitMs: 0 } };
    const headers = { ...JSON_TYPE, accept: 'application/json, text/event-stream' };
    const text = await upload(url, {
      headers,
      body: JSON.stringify({ jsonrpc: '2.0', id: 1, method: 'tools/call', params }),
    });
    if (!text.includes(item)) throw new Error(text);
  };
  return {
    add: (item) => call('add', { item, waitMs: 0 }),
    slow: [(item) => call('add', { item, waitMs: SLOW_MS }), uploadCall],
    read: () => call('read', {}),
    close: () => client.close(),
  };
}

function socketIo(origin, key) {
  const connect = (more) =>
    io(origin, { query: { list: key }, forceNew: true, reconnectionDelay: 100, ...more });
  const quick = connect({ retries: 20, ackTimeout: 3_000 });
  const polling = connect({ transports: ['polling'], ackTimeout: 2 * SLOW_MS });
  return {
    add: (item) => quick.emitWithAck('add', { item }),
    slow: [(item) => polling.emitWithAck('report', SLOW_MS).then(() => polling.emitWithAck('add', { item }))],
    read: () => quick.emitWithAck('read'),
    close: () => [quick, polling].forEach((socket) => socket.close()),
  };
}

export const CLIENTS = {
  express: http(asForm),
  fastify: http(asJson),
  hono: http(asJson),
  mcp,
  'socket-io': socketIo,
};
