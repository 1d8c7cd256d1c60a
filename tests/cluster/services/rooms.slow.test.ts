import type { Page } from 'playwright-core';
import { expect, it, onTestFinished } from 'vitest';
import { launchChromium, needsChromium } from '../../support/processes/browser.ts';
import { freePorts, until } from '../../support/processes/cluster.ts';
import { runExample, startExampleService } from '../../support/processes/example-service.ts';

/** Returns the ports of the worker that has taken the page's socket, and of the room's owner. */
const wayOf = (page: Page): Promise<number[]> =>
  until('a connection', async () => (await page.textContent('#status'))?.match(/\d+/g)?.map(Number));

it('two browsers share a room through different workers, a deploy and kill -9', async (context) => {
  needsChromium(context);
  const service = await startExampleService('rooms/server.ts');
  const [port] = await freePorts(1);
  const balancer = runExample('rooms/balancer.ts', [port, ...service.ports]);
  await until('the balancer', async () => balancer.stdout.includes('open'));
  const browser = await launchChromium();
  onTestFinished(() => browser.close());
  const pages = [await browser.newPage(), await browser.newPage()] as const;
  const [ann, ben] = pages;
  for (const page of pages) await page.goto(`http://127.0.0.1:${port}/lobby`);
  await until('different workers', async () => {
    await ben.reload();
    return (await wayOf(ann))[0] !== (await wayOf(ben))[0];
  });
  const said: string[] = [];
  async function say(page: Page, text: string) {
    said.push(text);
    await page.fill('input', text);
    await page.click('button');
    for (const each of pages)
      await until(text, async () => (await each.locator('li.stored').count()) === said.length);
  }
  await say(ann, '<b>hello</b>');
  await say(ben, 'hello');
  const deploy = service.deploy();
  await say(ann, 'during the deploy');
  await deploy;
  await say(ben, 'after the deploy');
  const [, owner] = await wayOf(ann);
  await Promise.all([service.kill(owner), say(ann, 'after kill -9')]);
  await ben.reload();
  expect((await wayOf(ben))[1]).not.toBe(owner);
  for (const page of pages) expect(await page.locator('li').allTextContents()).toEqual(said);
});
