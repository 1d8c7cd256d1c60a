import { expect, it } from 'vitest';
import { LazySignal } from '../../../../src/client/worker/lazy-signal.ts';

it('an aborted signal explains its own abort and that of a driver, but not that of another signal', () => {
  const lazy = new LazySignal();
  const ofDriver = Object.assign(new Error('aborted'), { name: 'AbortError' });
  const { signal } = lazy;
  expect(lazy.explains(ofDriver)).toBe(false);
  lazy.abort();
  const explained = [signal.reason, new Error('write', { cause: signal.reason }), ofDriver];
  const others = [AbortSignal.abort().reason, new Error('sold out'), undefined];
  expect([...explained, ...others].filter((error) => lazy.explains(error))).toEqual(explained);
});
