// A small worker for `broker check`, on the bare protocol. Its argument names the mistake that it makes.
import { createInterface } from 'node:readline';
import { WebSocket } from 'ws';

const [mistake] = process.argv.slice(2);
const { EVENKEEL_ID: id, EVENKEEL_ENDPOINTS: endpoint } = process.env;
const broker = { id, addresses: {}, labels: { 'evenkeel/worker/stream:jobs': '2' } };
const rows = new Map();
const served = new Map();
let incarnation = null;
let leaseEndMs = 0;
let shutDown = () => {};

function connect() {
  const socket = new WebSocket(`ws://${endpoint}/broker`, 'evenkeel.broker.v1+json');
  const waiting = [];
  let timer;
  const send = (type, fields, then = () => {}) =>
    socket.send(JSON.stringify({ id: waiting.push(then) - 1, type, incarnation, ...fields }));

  function follow(row) {
    const { shard, generation, epoch } = row;
    const state = row.leader === id && row.inSync.includes(id) ? row.state : 'gone';
    rows.set(shard, { ...row, state });
    if (state === 'active' || (state === 'assigning' && mistake === 'serves-early')) served.set(shard, epoch);
    else if (state !== 'draining' || mistake !== 'serves-drained') served.delete(shard);
    if (state === 'assigning') send('confirm', { shards: [{ shard, generation }] });
    const report = { shard, generation, leaderOffset: 0, followers: {}, drained: true };
    if (state === 'draining') send('report', { shards: [mistake === 'bad-report' ? { shard } : report] });
  }

  function beat() {
    const sentMs = performance.now();
    for (const row of rows.values()) follow(row);
    send('heartbeat', {}, ({ leaseMs }) => {
      leaseEndMs = (mistake === 'lease-from-answer' ? performance.now() : sentMs) + leaseMs;
    });
  }

  shutDown = () =>
    send('shutdown', { step: 'stopping' }, () => {
      for (const map of [rows, served]) map.clear();
      socket.removeAllListeners('message');
      socket.on('message', (frame) => JSON.parse(frame).type === 'leave.ok' && process.exit(0));
      send('leave', { leaseEnded: true });
    });

  socket.on('open', () =>
    send('register', { broker, nonExclusive: mistake === 'only-says-non-exclusive' }, (answer) => {
      if (incarnation === null) for (const map of [rows, served]) map.clear();
      ({ incarnation } = answer);
      send('watch', { filter: { broker: id } });
      timer = setInterval(beat, answer.heartbeatMs);
    }),
  );
  socket.on('message', (frame) => {
    const message = JSON.parse(frame);
    if (message.error?.code === 'must_register') incarnation = null;
    if (message.error?.code === 'stale_incarnation') {
      if (mistake !== 'takes-its-id-back') process.exit(1);
      incarnation = null;
    }
    if (message.error) socket.close();
    else waiting[message.id]?.(message);
    for (const row of message.assignments ?? []) follow(row);
    for (const { assignment } of message.changes ?? []) if (assignment) follow(assignment);
  });
  socket.on('error', () => {});
  socket.on('close', () => {
    clearInterval(timer);
    setTimeout(connect, 100);
  });
}

// This clock stands still while the process is paused.
let tickMs = performance.now();
setInterval(() => (tickMs += Math.min(performance.now() - tickMs, 200)), 10);
const now = () => (mistake === 'counts-ticks' ? tickMs : performance.now());

createInterface(process.stdin).on('line', () => {
  const shards = now() < leaseEndMs ? Array.from(served, (pair) => pair.join('=')) : [];
  console.log(['serving', ...shards].join(' '));
});
if (mistake !== 'has-no-shutdown') process.once('SIGTERM', () => shutDown());
if (mistake === 'hashes-by-length') {
  const pairs = JSON.parse(process.env.EVENKEEL_CHECK_KEYS);
  console.log(['shards-of-keys', ...pairs.map(([key, shards]) => key.length % shards)].join(' '));
}
connect();
