import type { Inventory } from '../../protocol/index.ts';

/** The most items of each list in one `inventory` request. */
const ITEMS_PER_PART = 1_000;
const NOTHING: Inventory = { brokers: [], resources: [], copies: [] };

/** Splits an inventory into requests, at least one. Resources come before their copies. */
export function* inventoryParts(inventory: Inventory): Generator<Inventory, void> {
  yield NOTHING;
  for (const key of ['brokers', 'resources', 'copies'] as const) {
    for (let at = 0; at < inventory[key].length; at += ITEMS_PER_PART)
      yield { ...NOTHING, [key]: inventory[key].slice(at, at + ITEMS_PER_PART) };
  }
}
