import axe from 'axe-core';
import type { Browser, BrowserContextOptions, Locator, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, beforeEach, expect, vi } from 'vitest';
import { CHROMIUM, launchChromium, needsChromium } from '../../support/processes/browser.ts';

/** Only ends a test that has failed. */
export const PATIENT = { timeout: 60_000 };

/** A test has many waits, and axe-core takes seconds for each view on a busy machine. */
const TEST_TIMEOUT_MS = 300_000;

/** Chromium logs these while a node is down. */
const LOST_CONNECTION = /^WebSocket connection to .* failed/;

/** Reports also the violations that a script catches, which the browser does not log. */
const REPORT_VIOLATIONS = `addEventListener('securitypolicyviolation', (event) =>
  console.error('CSP violation:', event.violatedDirective, event.blockedURI))`;

interface TabOptions extends BrowserContextOptions {
  /** What the page may log as an error. */
  readonly expectedError?: RegExp;
}

/**
 * Gives the tests of a file a browser, or skips them. A test fails if one of its pages violates the content security
 * policy, throws, or logs an error.
 *
 * @param prepare starts what the tests share, if there is a browser
 * @returns a function that opens an address in a new tab
 */
export function useBrowser(
  prepare: () => Promise<void>,
): (url: string, options?: TabOptions) => Promise<Page> {
  vi.setConfig({ testTimeout: TEST_TIMEOUT_MS, hookTimeout: TEST_TIMEOUT_MS });
  let browser: Browser | undefined;
  const problems: string[] = [];
  beforeAll(async () => {
    if (CHROMIUM !== undefined) [browser] = await Promise.all([launchChromium(), prepare()]);
  });
  beforeEach((context) => needsChromium(context));
  afterEach(async () => {
    for (const context of browser?.contexts() ?? []) await context.close();
    expect(problems.splice(0)).toEqual([]);
  });
  afterAll(() => browser?.close());
  return async (url, { expectedError, ...options } = {}) => {
    const context = await browser!.newContext({ reducedMotion: 'reduce', ...options });
    context.setDefaultTimeout(PATIENT.timeout);
    await context.addInitScript(REPORT_VIOLATIONS);
    context.on('weberror', (error) => problems.push(String(error.error())));
    context.on('console', (message) => {
      const isExpected = [LOST_CONNECTION, expectedError].some((pattern) => pattern?.test(message.text()));
      if (message.type() === 'error' && !isExpected) problems.push(message.text());
    });
    const page = await context.newPage();
    await page.goto(url);
    return page;
  };
}

/** Follows an entry of the navigation, and waits until that view has loaded. */
export async function visit(page: Page, view: string): Promise<void> {
  await page
    .getByRole('navigation')
    .getByRole('link', { name: new RegExp(`^${view}\\b`) })
    .click();
  await loaded(page, view);
}

/** Waits until a view shows its data. A read may fail on a busy machine, and the console then repeats it. */
export async function loaded(page: Page, title: string): Promise<void> {
  await page.getByRole('heading', { level: 1, name: title }).waitFor();
  const missing = page.getByText(/^((Loading|Planning)…$|Cannot read this|This cannot be planned)/);
  await expect.poll(() => missing.allTextContents(), PATIENT).toEqual([]);
  // Widths change when the font arrives.
  await page.evaluate('document.fonts.ready.then(() => {})');
}

/** Returns the counts in a stream's row of a heat map. */
export async function countsOf(within: Page | Locator, stream: string): Promise<number[]> {
  const row = within.getByRole('row', { name: new RegExp(`^${stream} `) });
  const [_offBy, ...counts] = await row.getByRole('cell').allTextContents();
  return counts.map(Number);
}

/** Checks the page as it is now with axe-core. */
export async function expectAccessible(page: Page): Promise<void> {
  if (await page.evaluate(`typeof axe === 'undefined'`)) await page.evaluate(axe.source);
  const { violations } = await page.evaluate<axe.AxeResults>(`axe.run({ resultTypes: ['violations'] })`);
  const found = violations.flatMap(({ id, nodes }) =>
    nodes.slice(0, 3).map(({ html, failureSummary }) => `${id}: ${html} ${failureSummary}`),
  );
  expect.soft(found, page.url()).toEqual([]);
}
