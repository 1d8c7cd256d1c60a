import { expect, it } from 'vitest';
import { readToken } from '../../../../src/client/connecting/token-source.ts';

it('a token is read from a text or a function, without the white space around it', async () => {
  const sources = [' !a.b~\n', () => '!a.b~\n', async () => '!a.b~'];
  for (const source of sources) expect(await readToken(source)).toBe('!a.b~');
});

it.each(['', ' \n', 'a b', 'a\r\nb', 'aé'])('the text %j is refused as a token', async (text) => {
  await expect(readToken(text)).rejects.toMatchObject({ code: 'unauthenticated' });
});

it('a function that fails to return a token gives unauthenticated, with its reason', async () => {
  await expect(readToken(() => Promise.reject(new Error('no such file')))).rejects.toMatchObject({
    code: 'unauthenticated',
    message: 'the token cannot be read: no such file',
  });
});
