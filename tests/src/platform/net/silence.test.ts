import { expect, it } from 'vitest';
import { SilenceDetector } from '../../../../src/platform/net/silence.ts';

it('a connection is silent if it read no byte since the last check', () => {
  const liveness = new SilenceDetector();
  expect([1, 1, 2, 2, 2, 3].map((bytesRead) => liveness.isSilent(bytesRead))).toEqual([
    false,
    true,
    false,
    true,
    true,
    false,
  ]);
  expect(new SilenceDetector().isSilent(0)).toBe(true);
});
