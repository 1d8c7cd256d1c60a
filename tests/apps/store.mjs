// The settings of the apps, and their own load and save: a list for each key. A save replaces the whole list, so a late
// write of an old owner would lose items.
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

const { STORE, SAVES, RELEASE } = process.env;

export const port = Number(process.argv[2]);
export const settings = {
  id: `app-${port}`,
  address: `http://127.0.0.1:${port}`,
  release: RELEASE,
  // Two keys of the test share a shard, whose slow requests always overlap.
  moveWaitMs: 15_000,
  resources: { lists: { shards: 256 } },
};

export function read(name) {
  return existsSync(join(STORE, name)) ? JSON.parse(readFileSync(join(STORE, name), 'utf8')) : null;
}

export function write(name, value) {
  writeFileSync(join(STORE, `${port}.tmp`), JSON.stringify(value));
  renameSync(join(STORE, `${port}.tmp`), join(STORE, name));
}

export function load(key) {
  const items = read(key) ?? [];
  return {
    items,
    add(item) {
      items.push(item);
      if (SAVES === 'before each answer') write(key, items);
      return { item };
    },
  };
}

export async function save(key, { items }, { signal }) {
  if (SAVES !== 'later') return;
  await sleep(300, null, { signal });
  write(key, items);
}
