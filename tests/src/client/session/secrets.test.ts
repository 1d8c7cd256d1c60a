import { expect, it } from 'vitest';
import { BrokerConnection } from '../../../../src/client/session/broker-connection.ts';
import { reportedErrorOf, unservedFields } from '../../../../src/client/session/unserved-report.ts';
import { checkAddress } from '../../../../src/client/http/worker-address.ts';
import { KeyLoadTracker } from '../../../../src/client/worker/keys/key-loads.ts';
import { keyText } from '../../../../src/client/worker/keys/key-text.ts';
import { hashOfKey } from '../../../../src/platform/text/credentials.ts';
import { REQUESTS } from '../../../../src/protocol/requests.ts';
import { outcomeOf, ScriptedConnection } from '../../../support/fakes/scripted-net.ts';
import { VirtualClock } from '../../../support/fakes/virtual-clock.ts';

const URL = 'postgres://jobs:hunter2@db/jobs';
const KEY = 'ann@example.org';
const HASH = hashOfKey(KEY);

it('a broker masks every free text that it sends', () => {
  const socket = new ScriptedConnection();
  const connection = new BrokerConnection(socket, new VirtualClock(), { onPush() {}, onClose() {} });
  const fields = { certificate: { problem: URL }, links: { failing: [{ reason: URL }] } };
  outcomeOf(connection.request('heartbeat', fields, 500));
  connection.sendLast('dying', { error: URL });
  const masked = 'postgres://[redacted]@db/jobs';
  expect(socket.sent).toMatchObject([
    { certificate: { problem: masked }, links: { failing: [{ reason: masked }] } },
    { error: masked },
  ]);
});

it('a text is masked before it is cut', () => {
  const lines = Array.from(
    { length: 200 },
    (_, length) => `${' .'.repeat(length / 2)} ${URL} ${KEY}`,
  ).flatMap((text) => [
    reportedErrorOf(new Error(text, { cause: new Error(`cause ${text}`) }), KEY),
    unservedFields([{ shard: 's', cause: 'handler_fails', forMs: 0, error: text.replace(KEY, '') }]),
  ]);
  expect(JSON.stringify(lines)).not.toMatch(/hu|ann/);
});

it('the error of a load has the hash in place of the key', () => {
  const tracker = new KeyLoadTracker(new VirtualClock());
  tracker.begin({ key: KEY, shard: 0, limitMs: undefined }).threw(new Error(`no user ${KEY}`), true);
  expect(tracker.report('stream:jobs')?.failed?.error).toBe(`no user ${HASH}`);
});

it("the worker's own messages have the key beside its hash, and only the hash leaves if they are thrown", () => {
  expect(keyText(KEY)).toBe(`"${KEY}" ${HASH}`);
  expect(reportedErrorOf(new Error(`the key is ${keyText(KEY)}`))).toBe(`the key is ${HASH}`);
});

it('an address with a password is refused, since every viewer can read addresses', () => {
  expect(() => checkAddress('http://w1:hunter2@10.0.0.7:8080')).toThrow('must not contain a password');
});

it.each([JSON.stringify(KEY), KEY, HASH])('a node masks what a worker has sent about the key %s', (key) => {
  const error = key === HASH ? `${HASH}: ${URL}` : `${KEY}: ${URL}`;
  const heartbeat = REQUESTS.heartbeat.parse({
    incarnation: 1,
    unsaved: { saving: [], stuck: [], stuckKeys: 1, key, error },
    alarms: {
      failing: { count: 1, key: `${key} of carts`, error },
      late: { forMs: 1, key: `${key} of carts` },
    },
  });
  const masked = `${HASH}: postgres://[redacted]@db/jobs`;
  expect(heartbeat).toMatchObject({
    unsaved: { key: HASH, error: masked },
    alarms: { failing: { key: `${HASH} of carts`, error: masked }, late: { key: `${HASH} of carts` } },
  });
});

it('a node masks the last words of a worker before it cuts and stores them', () => {
  const { error } = REQUESTS.dying.parse({ incarnation: 1, error: `${'.'.repeat(178)} ${URL}` });
  expect(error).toMatch(/ postgres:\/\/\[redacted\]$/);
});
