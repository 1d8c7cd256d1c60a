import { expect, test } from 'vitest';
import { GuardedStore } from '../../../src/log/guarded-store.ts';
import { MemoryDisk } from '../../support/fakes/memory-disk.ts';

test('after a failure no write reaches the store, and each reports the first error', async () => {
  const disk = new MemoryDisk();
  const store = new GuardedStore(disk.store);
  disk.fail('write store');
  await expect(store.write([])).rejects.toThrow('cannot write store');
  store.fail(new Error('a later error'));
  await expect(store.write([])).rejects.toThrow('cannot write store');
  expect(disk.calls).toEqual(['write store']);
});
