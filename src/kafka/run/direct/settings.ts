import { API, API_ERROR } from 'kafka-ts';
import type { Edit } from '../admin.ts';
import { CallFailure, Refusal } from '../call-failure.ts';
import { isList, type Entity } from '../throttle/settings.ts';
import { NO_CONTROLLER, type Brokers } from './brokers.ts';
import { check, errorText } from './outcomes.ts';

/** Kafka's numbers for the kinds of things that have settings. */
export const RESOURCE = { topics: 2, brokers: 4 } as const;
/** Kafka's numbers for where the value of a setting comes from. */
export const SOURCE = { broker: 2, builtIn: 5 };
/** A broker closes the connection if a request has a longer value. */
const MAX_VALUE_CHARS = 32_767;
/** With these codes the cluster says that it will never take the setting. */
const REFUSED: readonly number[] = [
  API_ERROR.INVALID_CONFIG,
  API_ERROR.POLICY_VIOLATION,
  API_ERROR.INVALID_REQUEST,
];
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
  // A request may name a setting only once. Entries are added first if both fit, so that a broker of the run is never without one.
  const isRemoval = ({ configOperation }: Operation): boolean => configOperation === OPERATION.subtract;
  const parts = [all.filter((each) => !isRemoval(each)), all.filter(isRemoval)];
  const lengths = [...edits.values()].map(
    ({ value, seen }) => [value?.length ?? 0, seen?.length ?? 0] as const,
  );
  if (lengths.some(([next]) => next > MAX_VALUE_CHARS))
    throw new Refusal(
      call,
      `its list of throttled replicas would pass Kafka's limit of ${MAX_VALUE_CHARS} characters. Make a plan with a lower --max-moves-per-broker`,
    );
  if (lengths.some(([next, last]) => next + last >= MAX_VALUE_CHARS)) parts.reverse();
  for (const configs of parts) {
    if (configs.length === 0) continue;
    const resources = [{ resourceType: RESOURCE[entity.type], resourceName: entity.name, configs }];
    const { responses } = await brokers.send(
      to,
      API.INCREMENTAL_ALTER_CONFIGS,
      { resources, validateOnly: false },
      NO_CONTROLLER,
    );
    const refused = responses.find(({ errorCode }) => REFUSED.includes(errorCode));
    if (refused !== undefined)
      throw new Refusal(
        call,
        `${errorText(refused).replace(/\.$/, '')}. If this cluster has no throttles, add --no-throttle to copy at full speed`,
      );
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
      value: [...after.difference(before)].join(),
    },
    {
      name,
      configOperation: OPERATION.subtract,
      value: [...before.difference(after)].join(),
    },
  ].filter((operation) => operation.value !== '');
}
