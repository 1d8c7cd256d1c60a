import { join } from 'node:path';
import { expect, test } from 'vitest';
import { inDays, TestAuthority, writeKeys, type Keys } from '../../support/certificates.ts';
import { SecuredNodes } from '../../support/worlds/secured-nodes.ts';

test('health names a member whose certificate ends soon, or whose new files do not work', async (context) => {
  const [nodes, authority] = [new SecuredNodes(), await TestAuthority.create()];
  context.onTestFinished(() => nodes.stop());
  const tlsDir = join(nodes.directory, 'tls');
  writeKeys(tlsDir, await authority.issue('member/n1', { notBefore: inDays(-10) }));
  await nodes.start(1, { tlsDir, clientTls: 'accept' });
  const checkWith = async (keys: Partial<Keys>) => {
    writeKeys(tlsDir, keys);
    await nodes.nodes[0]?.reloadKeys();
    return (await nodes.admin.call('cluster.health')).checks.find(({ name }) => name === 'certificates');
  };
  expect(await checkWith({})).toMatchObject({
    ok: false,
    detail: expect.stringMatching(/^n1: .*renew it \(docs\/guides\/health\.md#certificates\)$/),
  });
  expect(await checkWith(await authority.issue('member/n1'))).toMatchObject({ ok: true });
  expect(await checkWith({ key: '' })).toMatchObject({
    ok: false,
    detail: expect.stringContaining('tls.key is not'),
  });
});
