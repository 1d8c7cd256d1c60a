import { expect, it } from 'vitest';
import { StateHash } from '../../../../src/state/hash/hash.ts';
import { MAX_SESSIONS } from '../../../../src/state/index.ts';
import { Sessions } from '../../../../src/state/tables/sessions.ts';

const answer = (value: string) => ({ ok: true, revision: 0, value }) as const;

function opened(owners: readonly string[]): Sessions {
  const sessions = new Sessions(new StateHash());
  for (const [i, owner] of owners.entries()) sessions.open(i + 1, owner);
  return sessions;
}

it('a full table in which nobody has a large share loses its least recently used session, with its answers', () => {
  const sessions = opened(Array.from({ length: MAX_SESSIONS }, (_, n) => `owner${n % 20}`));
  sessions.keep(2, 1, answer(''));
  sessions.touch(1, MAX_SESSIONS + 1);
  sessions.open(MAX_SESSIONS + 2, 'owner5');
  expect([1, 2, 3].map((session) => sessions.find(session, 1))).toEqual(['new', 'expired', 'new']);
  expect([sessions.rows.size, sessions.answers.size]).toEqual([MAX_SESSIONS, 0]);
});
