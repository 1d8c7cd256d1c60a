// Keeps the order of a table in the address, as in `sort=list-of-brokers.zone.descending`.
import { replaceSettings, route } from '../data/route.ts';
import { useStore } from '../data/store.ts';
import type { Direction } from './sort.ts';

const DIRECTIONS: readonly Direction[] = ['ascending', 'descending'];

type Order = { readonly name: string; readonly direction: Direction } | null;

function slug(text: string): string {
  return text.toLowerCase().replaceAll(/\W+/g, '-');
}

/** Returns the order of the table with this label, and a function that changes it. `names` are its columns. */
export function useOrder(label: string, names: readonly string[]): [Order, (order: Order) => void] {
  const given = useStore(route).query.getAll('sort');
  const textOf = ({ name, direction }: NonNullable<Order>): string =>
    `${slug(label)}.${slug(name)}.${direction}`;
  const orders = names.flatMap((name) => DIRECTIONS.map((direction) => ({ name, direction })));
  const others = given.filter((text) => !text.startsWith(`${slug(label)}.`));
  return [
    orders.find((order) => given.includes(textOf(order))) ?? null,
    (order) => replaceSettings({ sort: order === null ? others : [...others, textOf(order)] }),
  ];
}
