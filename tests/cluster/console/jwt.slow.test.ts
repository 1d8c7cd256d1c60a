import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { createIssuer, ISSUED } from '../../support/fakes/issuer.ts';
import { Cluster } from '../../support/processes/cluster.ts';
import { startProxy } from './proxy.ts';
import { expectNoText, expectText, goTo, openBoth, streams } from './site.ts';
import { useBrowser } from './tab.ts';

const open = useBrowser(async () => {});

it('a JWT signs in through a proxy, and each page says what its role does not allow', async () => {
  const [issuer, scratch] = [await createIssuer(), new Cluster()];
  onTestFinished(() => scratch.stop());
  const keys = join(scratch.directory, 'keys.json');
  writeFileSync(keys, issuer.keys);
  const jwt = ['--jwt-issuer', ISSUED.iss, '--jwt-audience', ISSUED.aud, '--jwt-keys', keys];
  const cluster = await Cluster.start({ nodes: 1, flags: ['--auth', 'accept', ...jwt] });
  onTestFinished(() => cluster.stop());
  await cluster.import({
    version: 1,
    brokers: [{ id: 'b1' }],
    ...streams({ orders: [['b1']], audit: [['b1']] }),
  });
  const pages = await openBoth(open, (await startProxy(`http://${cluster.address(0)}/`, '#/brokers')).outer);
  const signIn = async (claims: object): Promise<void> => {
    for (const page of pages) {
      await page
        .getByLabel('Token', { exact: true })
        .and(page.locator(':focus'))
        .fill(await issuer.sign(claims));
      await page.keyboard.press('Enter');
    }
  };
  const beginAgain = async (): Promise<void> => {
    for (const page of pages) {
      await page.reload();
      await page.getByRole('button', { name: 'Sign in' }).click();
    }
  };

  await beginAgain();
  await signIn({ roles: ['view'], exp: 1 });
  await expectText(pages, 'The token was refused');
  await signIn({ roles: ['view'] });
  await expectText(pages, 'you need the role operate. Yours is view');
  expect(await pages[0].getByRole('banner').innerText()).toContain('jwt:ann');

  await beginAgain();
  await signIn({ roles: ['view@orders'] });
  await expectText(pages, 'orders');
  await goTo(pages, 'resource/stream:audit');
  await expectText(pages, 'Your credentials do not allow this', 'limited to some resources');
  await expectNoText(pages, 'has the role view');
});
