import { expect, it } from 'vitest';
import { hashOfKey, withoutCredentials, withoutData } from '../../../../src/platform/text/credentials.ts';

it.each([
  ['cannot open postgres://jobs:hunter2@db/jobs', 'cannot open postgres://[redacted]@db/jobs'],
  ['redis://:hun/t@er#2@cache:6379 is down', 'redis://[redacted]@cache:6379 is down'],
  ['https://hunter2@git.example.org/a', 'https://[redacted]@git.example.org/a'],
  ['amqp://jobs:hunt…', 'amqp://[redacted]'],
  ['dial jobs:hunter2@tcp(db:3306)/jobs', 'dial [redacted]@tcp(db:3306)/jobs'],
  ['host=db password=hun&ter2 user=jobs', 'host=db password=[redacted] user=jobs'],
  ["host=db password = 'hun \\'ter2' user=jobs", 'host=db password = [redacted] user=jobs'],
  ['Server=db;Pwd=hun ter2;Encrypt=true', 'Server=db;Pwd=[redacted];Encrypt=true'],
  ['AccountName=a;AccountKey=hunter2==', 'AccountName=a;AccountKey=[redacted]'],
  ['PGPASSWORD=hunter2 psql', 'PGPASSWORD=[redacted] psql'],
  ['AWS_SECRET_ACCESS_KEY=hunter2', 'AWS_SECRET_ACCESS_KEY=[redacted]'],
  ['GET /a?key=hunter2&page=2&X-Amz-Signature=ab', 'GET /a?key=[redacted]&page=2&X-Amz-Signature=[redacted]'],
  ['{"user":"a","apiKey":"hun\\"ter2","n":1}', '{"user":"a","apiKey":[redacted],"n":1}'],
  ['"{\\"password\\":\\"hun ter2\\"}"', '"{\\"password\\":[redacted]}"'],
  ["{ client_secret: 'hun ter2' }", '{ client_secret: [redacted] }'],
  ['{"token":"hun te', '{"token":[redacted]'],
  ['sent Authorization: Digest a=1, b=hunter2', 'sent Authorization: [redacted]'],
  ['Cookie: theme=dark; sid=hunter2', 'Cookie: [redacted]'],
  ['401 for Bearer hunter2 at /a', '401 for Bearer [redacted] at /a'],
  ['401 for Basic YTpi', '401 for Basic [redacted]'],
  ['mysql --password hunter2 jobs', 'mysql --password [redacted] jobs'],
  ["CREATE ROLE a PASSWORD 'hunter2'", 'CREATE ROLE a PASSWORD [redacted]'],
  ['Command failed: mysql -phunter2 jobs', 'Command failed: mysql [redacted]'],
  ['bad eyJhbGc.eyJzdWI.c2ln here', 'bad [redacted] here'],
  ['bad -----BEGIN EC PRIVATE KEY-----\nMHc\n-----END EC PRIVATE KEY----- here', 'bad [redacted] here'],
  ['bad -----BEGIN PRIVATE KEY-----\\nMHc', 'bad [redacted]'],
])('the credentials in %j are masked, and masking again changes nothing', (text, masked) => {
  expect([withoutCredentials(text), withoutCredentials(masked)]).toEqual([masked, masked]);
});

it.each([
  'password authentication failed for user "jobs"',
  'connect ECONNREFUSED 10.0.0.7:5432',
  'GET https://api.example.org/users/ann@example.org failed',
  'cannot reach http://db:5432',
  'duplicate key value violates unique constraint "carts_pkey"',
  'stream:orders@2/3 has left carts-7d9f8b6c5-x2k4p at 2027-01-05T07:52:46.123Z',
  'S3ServiceException: ERR_HTTP2_STREAM_ERROR in getElementsByTagNameNS',
  'basic validation has failed, bypass=true',
  '/etc/evenkeel/tls.key: it is not a PEM key',
])('%j stays as it is', (text) => {
  expect(withoutData(text)).toBe(text);
});

it('the hash of a key is the beginning of its SHA-256', () => {
  expect(hashOfKey('abc')).toBe('#ba7816bf');
});

it.each([
  ['ann@example.org', 'no user ann@example.org.', 'no user HASH.'],
  ['ann@example.org', 'GET /users/ann%40example.org', 'GET /users/HASH'],
  ['a"b\nc', 'bad id "a\\"b\\nc"', 'bad id "HASH"'],
  ['a\nb', 'bad id a\nb', 'bad id HASH'],
  ['7', 'cart 7 at 10.0.0.17', 'cart HASH at 10.0.0.17'],
  ['customer-42', 'no file cart_customer-42x', 'no file cart_HASHx'],
  ['password', 'password=hunter2', 'HASH=[redacted]'],
  ['(\ud800', 'no (\ud800', 'no HASH'],
  ['', 'no cart', 'no cart'],
])('the key %j is replaced by its hash in %j', (key, text, masked) => {
  expect(withoutData(text, key)).toBe(masked.replace('HASH', hashOfKey(key)));
});

it.each([
  '9f86d081884c7d659a2feaa0c55ad015',
  '123e4567-e89b-12d3-a456-426614174000',
  'V1StGXR8_Z5jdHi6B-myT',
  'q3Zp+8xK/0aLw9Tn2Rb7Yg==',
])('the random word %s is replaced by its hash, even if nobody knows it as a key', (word) => {
  expect(withoutData(`no login "${word}" here`)).toBe(`no login "${hashOfKey(word)}" here`);
});

it.each(['{"dbPass":"hunter2"}', 'SECRET_KEY_BASE=hunter2'])('masks the secret in %s', (text) => {
  expect(withoutCredentials(text)).not.toContain('hunter2');
});

it('leaves an address that has a short key as a part', () => {
  expect(withoutData('10.0.0.1:5432 refuses 1', '1')).toBe(`10.0.0.1:5432 refuses ${hashOfKey('1')}`);
});
