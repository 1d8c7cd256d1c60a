import { API } from 'kafka-ts';
import type { Edit } from '../admin.ts';
import { CallFailure } from '../call-failure.ts';
import { isList, type Entity } from '../throttle/settings.ts';
import type { Brokers } from './brokers.ts';
import { RESOURCE } from './listings.ts';
import { check } from './outcomes.ts';

/** Kafka's numbers for the ways to change a setting. */
const OPERATION = { set: 0, delete: 1, append: 2, subtract: 3 };

interface Operation {
  readonly name: string;
  readonly configOperation: number;
  readonly value: string | null;
}

/** Implements `Admin.alter`. */
export async function alterSettings(
  brokers: Brokers,
  entity: Entity,
  edits: ReadonlyMap<string, Edit>,
): Promise<void> {
  const call = `changing ${entity.type.slice(0, -1)} ${entity.name}`;
  const live = (await brokers.metadata()).brokers;
  const to = isList(entity) ? brokers.seed : live.find(({ nodeId }) => String(nodeId) === entity.name);
  if (to === undefined) throw new CallFailure(call, 'it is down');
  const all = [...edits].flatMap(([name, edit]) => operationsFor(name, edit, isList(entity)));
  // A request may name a setting only once. Entries are added first, so that a broker of the run is never without one.
  const isRemoval = ({ configOperation }: Operation): boolean => configOperation === OPERATION.subtract;
  for (const configs of [all.filter((each) => !isRemoval(each)), all.filter(isRemoval)]) {
    if (configs.length === 0) continue;
    const resources = [{ resourceType: RESOURCE[entity.type], resourceName: entity.name, configs }];
    const { responses } = await brokers.send(to, API.INCREMENTAL_ALTER_CONFIGS, {
      resources,
      validateOnly: false,
    });
    check(call, `AlterConfigs on the ${isList(entity) ? 'topics' : 'cluster'}`, responses);
  }
}

/**
 * Changes a list by its entries, so that those which another run has added since the poll stay. An empty list is written
 * whole, because Kafka 2 would begin it with an empty entry. A list that is to end empty is deleted, because subtracting
 * would leave the setting behind.
 */
function operationsFor(name: string, { value, seen }: Edit, hasEntries: boolean): Operation[] {
  if (value === null) return [{ name, configOperation: OPERATION.delete, value }];
  if (!hasEntries || !seen) return [{ name, configOperation: OPERATION.set, value }];
  const [before, after] = [seen, value].map((list) => new Set(list.split(','))) as [Set<string>, Set<string>];
  return [
    {
      name,
      configOperation: OPERATION.append,
      value: [...after].filter((entry) => !before.has(entry)).join(),
    },
    {
      name,
      configOperation: OPERATION.subtract,
      value: [...before].filter((entry) => !after.has(entry)).join(),
    },
  ].filter((operation) => operation.value !== '');
}
