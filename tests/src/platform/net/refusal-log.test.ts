import { expect, test } from 'vitest';
import { createSystemClock } from '../../../../src/platform/clock.ts';
import { MAX_LINES_PER_WINDOW, RefusalLog, WINDOW_MS } from '../../../../src/platform/net/refusal-log.ts';
import { loggerInto } from '../../../support/certificates.ts';

test('every refusal is counted, but a window logs each once and only a few in all', () => {
  const lines: string[] = [];
  let nowMs = 0;
  const log = new RefusalLog('peer', {
    clock: { ...createSystemClock(), now: () => nowMs },
    logger: loggerInto(lines),
  });
  const refuse = (host: number): void => log.note({ kind: 'plain', host: String(host), reason: 'no TLS' });
  for (let i = 0; i < 100; i += 1) refuse(0);
  expect(lines).toEqual(['refused a connection {"port":"peer","address":"0","reason":"no TLS"}']);
  for (let i = 0; i < 100; i += 1) refuse(i);
  nowMs += WINDOW_MS;
  refuse(0);
  expect(lines).toHaveLength(MAX_LINES_PER_WINDOW + 1);
  expect(log.counts.get('plain')).toBe(201);
});
