import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { chromium, type Browser } from 'playwright-core';
import type { TestContext } from 'vitest';
import { lacksProgram } from './installed.ts';

const NAMES = ['chromium', 'chromium-browser', 'google-chrome'];

/** The browser that `TEST_CHROMIUM` names, or else the first on the PATH. */
export const CHROMIUM: string | undefined =
  process.env['TEST_CHROMIUM'] ??
  NAMES.flatMap((name) =>
    (process.env['PATH'] ?? '').split(delimiter).map((folder) => join(folder, name)),
  ).find((path) => existsSync(path));

const NO_CHROMIUM = 'Chromium is not on the PATH: install it (Debian: chromium), or set TEST_CHROMIUM';

export function needsChromium(context: TestContext): void {
  if (CHROMIUM === undefined) lacksProgram(context, NO_CHROMIUM);
}

export function launchChromium(): Promise<Browser> {
  if (CHROMIUM === undefined) throw new Error(NO_CHROMIUM);
  return chromium.launch({ executablePath: CHROMIUM });
}
