import { expect, it } from 'vitest';
import { runTool } from './tools.ts';

it('actionlint accepts the workflows', () => {
  expect(runTool('actionlint', ['.github/workflows/ci.yml'])).toBe('');
});
