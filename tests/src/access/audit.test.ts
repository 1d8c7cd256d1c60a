import {
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { auditedRequest } from '../../../src/access/audit-params.ts';
import { AUDIT_TAIL_LINES, AuditLog } from '../../../src/access/audit.ts';
import { createLogger, createSystemClock } from '../../../src/index.ts';
import { ROTATED_FILES, RotatingFile } from '../../../src/platform/disk/rotating-file.ts';
import { loggerInto } from '../../support/certificates.ts';
import { temporaryDirectory } from '../../support/data-directories.ts';
import { createIssuer } from '../../support/fakes/issuer.ts';

const auditedParams = (params: unknown): unknown => JSON.parse(`{${auditedRequest('m', params)}}`).params;

it('audited parameters are bounded, and padding does not hide the target of a call', () => {
  const wide = Object.fromEntries(Array.from({ length: 1_000 }, (_, n) => [`k${n}`, 'x'.repeat(1_000)]));
  const deep: unknown = JSON.parse(`${'['.repeat(50_000)}${']'.repeat(50_000)}`);
  expect(auditedParams({ labels: wide, deep, name: 'orders' })).toEqual({
    labels: '[too long]',
    deep: [['[omitted]']],
    name: 'orders',
  });
  expect(JSON.stringify(auditedParams(wide)).length).toBeLessThan(5_000);
});

it('an audited method, key and value are escaped as JSON escapes them', () => {
  for (const unit of [...Array(0x100).keys(), 0x2028, 0xd800]) {
    const text = `a${String.fromCharCode(unit)}`;
    const request = { method: text, params: { [text]: { [text]: text } }, requestId: null };
    expect(`{${auditedRequest(text, request.params)}}`).toBe(JSON.stringify(request));
  }
});

it('an audit log that cannot be written says so once, counts its losses and keeps its tail', async () => {
  const logged: string[] = [];
  const write = (): never => {
    throw new Error('ENOSPC');
  };
  const audit = new AuditLog({
    nodeId: 'n1',
    clock: createSystemClock(),
    logger: loggerInto(logged),
    sink: { write, close() {} },
  });
  for (let revision = 0; revision <= AUDIT_TAIL_LINES; revision++)
    audit.record({ principal: 'p', address: 'a', method: 'm', result: 'ok', revision });
  await Promise.resolve();
  expect([audit.lost, logged]).toEqual([AUDIT_TAIL_LINES + 1, [expect.stringContaining('ENOSPC')]]);
  expect(audit.tail({ after: 0, limit: 5_000 })[0]).toContain('"revision":1}');
});

it('calls that end together share one write, which comes before their callers continue', async () => {
  const writes: string[] = [];
  const audit = new AuditLog({
    nodeId: 'n1',
    clock: createSystemClock(),
    logger: loggerInto([]),
    sink: { write: (lines) => void writes.push(lines), close() {} },
  });
  const applied = Promise.resolve();
  const call = async (revision: number) => {
    await applied;
    audit.record({ principal: 'p', address: 'a', method: 'm', result: 'ok', revision });
  };
  const seen = await Promise.all([1, 2, 3].map((revision) => call(revision).then(() => writes.length)));
  expect(seen).toEqual([1, 1, 1]);
  expect(writes[0]?.match(/"revision":\d}\n/g)).toHaveLength(3);
  audit.record({ principal: 'p', address: 'a', method: 'm', result: 'permission_denied', revision: 3 });
  expect(writes).toHaveLength(2);
});

it('neither a name that looks like a secret nor a flood of strangers hides who did what', () => {
  const audit = new AuditLog({
    nodeId: 'n1',
    clock: createSystemClock(),
    logger: loggerInto([]),
    sink: null,
  });
  const event = {
    principal: 'token:eyJa.b.c',
    params: { name: `eyJ${'a'.repeat(30)}` },
    address: 'a',
    method: 'm',
    result: 'ok',
    revision: 1,
  };
  audit.record(event);
  for (let n = 0; n < AUDIT_TAIL_LINES; n++) audit.record({ ...event, principal: null });
  expect(JSON.parse(audit.tail({ after: 0, limit: AUDIT_TAIL_LINES })[0]!)).toMatchObject(event);
});

it('the audit file is private, is rotated by size also across restarts, and loses only its oldest lines', async () => {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  const name = join(path, 'audit');
  writeFileSync(name, '', { mode: 0o644 });
  new RotatingFile(name, 6).close();
  expect(statSync(name).mode & 0o777).toBe(0o600);
  for (let n = 10; n < 40; n += 3) {
    const file = new RotatingFile(name, 6);
    for (const line of [n, n + 1, n + 2]) file.write(`${line}\n`);
    file.close();
  }
  const kept = readdirSync(path)
    .sort()
    .reverse()
    .map((each) => readFileSync(join(path, each), 'utf8'));
  expect(kept).toEqual(Array.from({ length: ROTATED_FILES + 1 }, (_, n) => `${20 + 2 * n}\n${21 + 2 * n}\n`));
  expect(statSync(name).mode & 0o777).toBe(0o600);
});

it("a node's log shows no token and no JWT", async () => {
  let written = '';
  const logger = createLogger({
    level: 'info',
    node: 'n1',
    destination: { write: (line) => void (written += line) },
  });
  logger
    .child({})
    .error(
      { where: `GET /?a=${await (await createIssuer()).sign({})}` },
      `evk_${'a'.repeat(16)}_${'b'.repeat(64)}`,
    );
  expect(JSON.parse(written)).toMatchObject({
    where: expect.stringMatching(/=eyJ[\w-]+\.[\w-]+\.\[redacted\]$/),
    msg: `evk_${'a'.repeat(16)}_[redacted]`,
  });
});

it.each([
  ['moved', (name) => renameSync(name, `${name}-old`), 'audit'],
  ['deleted', (name) => rmSync(name), 'audit'],
  ['replaced', (name) => (renameSync(name, `${name}-old`), writeFileSync(name, '')), 'audit'],
  ['truncated', (name) => truncateSync(name), 'audit'],
  ['moved and blocked', (name) => (renameSync(name, `${name}-old`), symlinkSync('none', name)), 'audit-old'],
])('an audit file that another program has %s loses no later line', async (_, change, target) => {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  const file = new RotatingFile(join(path, 'audit'), 10);
  file.write('before\n');
  change(join(path, 'audit'));
  file.write('after\n');
  file.close();
  expect(readFileSync(join(path, target), 'utf8')).toMatch(/after\n$/);
  expect(readdirSync(path)).not.toContain('audit.1');
});

it('the audit log has the hash of a key that was to be resolved', () => {
  expect(auditedRequest('resolve', { name: 'logins', key: 'abc' })).toContain('"key":"#ba7816bf"');
});
