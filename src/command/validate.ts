import {
  assignmentFields,
  brokerFields,
  brokerSettings,
  decidedFields,
  measureFields,
  MAX_COUNTER,
  modeChangeFields,
  MODES,
  paceProblem,
  patchLabels,
  minInSyncProblem,
  policyFields,
  resourceSettings,
  type Assignment,
  type Broker,
  type BrokerSettings,
  type ModeChange,
  type Override,
  type Policy,
  type Resource,
} from '../../placement/model/index.ts';
import { utf8Bytes } from '../platform/text/byte-sizes.ts';
import { commandsOf } from './batch.ts';
import { fieldLimitProblem, reasonProblem } from './field-limits.ts';
import * as limits from './limits.ts';
import {
  idProblem,
  isPlainText,
  parseResource,
  parseShard,
  quote,
  resourceNameProblem,
  textProblem,
} from './names.ts';
import { rulesProblem } from './placement-rules.ts';
import { invalid, over, type Problem } from './problem.ts';
import { MAX_INVENTORY_ITEMS } from './restore.ts';
import { selectorProblem } from './selector.ts';
import { pauseProblem } from './stops.ts';
import type { Command, Selection } from './types.ts';

const PACE_FIELDS = { settleMs: resourceSettings.settleMs, movesPerBroker: resourceSettings.movesPerBroker };

/** Checks a command by itself, before it is proposed and again when it is applied. Returns null if it is valid. */
export function commandProblem(command: Command): Problem | null {
  switch (command.type) {
    case 'registerBroker':
      return registrationProblem(command.broker);
    case 'setMode':
      return modeProblem(command);
    case 'overrideBroker':
      return overrideProblem(command.broker, command.change);
    case 'createResource':
      return resourceProblem(command.resource);
    case 'alterResource':
      return alterProblem(command);
    case 'alterResources':
    case 'deleteResources':
      return selectionProblem(command.selection);
    case 'applyResources':
      return (
        tooMany('resources to apply', command.resources.length, limits.MAX_RESOURCE_CHANGES) ??
        selectionProblem(command.prune)
      );
    case 'renameResource':
      return wrap(resourceNameProblem(command.to));
    case 'placement':
      return (
        tooMany('rows of a placement entry', command.rows.length, limits.MAX_PLACEMENT_ROWS) ??
        firstProblem(command.rows, ({ shard, next }) =>
          fieldLimitProblem(`placement of ${shard}:`, decidedFields, next),
        )
      );
    case 'layout':
      return tooMany('aims of a layout entry', command.aims.length, limits.MAX_PLACEMENT_ROWS);
    case 'report':
    case 'confirm':
    case 'setCopyAddresses':
    case 'markCopies':
      return tooMany(`shards of a ${command.type}`, command.shards.length, limits.MAX_REPORT_SHARDS);
    case 'batch':
      return (
        tooMany('commands of a batch', command.commands.length, limits.MAX_BATCHED_COMMANDS) ??
        firstProblem(command.commands, (keyed) =>
          Object.keys(keyed).length === 1 ? null : invalid('each item of a batch must be one command'),
        ) ??
        firstProblem(commandsOf(command), commandProblem)
      );
    case 'setMeasures':
      return (
        tooMany('measured shards', command.shards.length, limits.MAX_MEASURED_SHARDS) ??
        firstProblem(command.shards, (row) => fieldLimitProblem(`${row.shard}:`, measureFields, row))
      );
    case 'setPause':
      return pauseProblem(command);
    case 'setPolicy':
      return policyProblem(command.patch);
    case 'parkShard':
      return parseShard(command.shard) === null
        ? invalid(notAShard(command.shard))
        : reasonProblem(`${command.shard}:`, command.reason);
    case 'unparkShard':
    case 'abandonShard':
    case 'adoptShard':
      return parseShard(command.shard) === null ? invalid(notAShard(command.shard)) : null;
    case 'takeInventory':
      return inventoryProblem(command);
    case 'resumeShards':
      return tooMany('shards to resume', command.shards.length, MAX_INVENTORY_ITEMS);
    case 'importPart':
      return importPartProblem(command);
    case 'importCommit':
      return (
        tooMany('parts of an import', command.parts, limits.MAX_IMPORT_PARTS) ?? policyProblem(command.policy)
      );
    case 'setLifecycle':
    case 'evictBroker':
      return tooMany('brokers not heard', command.unheard?.length ?? 0, limits.MAX_BROKERS);
    case 'noteRefusal':
      return (
        wrap(idProblem('broker id', command.broker)) ??
        tooMany('bytes of a store id', utf8Bytes(command.storeId ?? ''), limits.MAX_STORE_ID_BYTES) ??
        tooMany('characters of a reason', command.refusal.why.length, limits.MAX_DETAIL_CHARS)
      );
    case 'noteStall':
      return wrap(idProblem('broker id', command.broker));
    case 'noteReplaced':
      return (
        wrap(idProblem('broker id', command.broker)) ??
        tooMany('bytes of a store id', utf8Bytes(command.storeId), limits.MAX_STORE_ID_BYTES)
      );
    case 'createToken':
      return wrap(idProblem('token name', command.token.name));
    case 'useTokens':
      return tooMany('tokens of an entry', command.ids.length, limits.MAX_TOKENS_PER_ENTRY);
    case 'revokeToken':
    case 'cancelMoves':
    case 'approveLayout':
    case 'discardLayout':
    case 'rebalance':
    case 'noteGroup':
    case 'raiseVersion':
    case 'widenEpochs':
    case 'raiseEpochs':
    case 'allowLongLeases':
    case 'setLongestLease':
    case 'setDrain':
    case 'endModes':
    case 'setCondition':
    case 'readmitBroker':
    case 'dismissRecords':
    case 'judgeWorker':
    case 'removeBroker':
    case 'deleteResource':
    case 'abortImport':
    case 'openSession':
      return null;
  }
}

export function resourceProblem(resource: Resource): Problem | null {
  return (
    wrap(resourceNameProblem(resource.name)) ??
    shardCountProblem(resource.name, resource.shards) ??
    replicationFactorProblem(resource.name, resource.replicationFactor) ??
    labelsProblem(`resource ${resource.name}`, resource.labels) ??
    labelsProblem(`resource ${resource.name}: constraints`, resource.constraints?.brokers ?? {}) ??
    labelsProblem(`resource ${resource.name}: constraints`, resource.constraints?.notBrokers ?? {}) ??
    wrap(rulesProblem(resource), `resource ${resource.name}: `) ??
    wrap(minInSyncProblem(resource)) ??
    wrap(paceProblem(resource)) ??
    fieldLimitProblem(`resource ${resource.name}:`, PACE_FIELDS, resource)
  );
}

/** Checks the settings of a broker, registered or imported. Returns null if they are valid. */
export function brokerProblem(
  broker: Pick<Broker, 'id' | 'labels'> & Partial<BrokerSettings>,
): Problem | null {
  const { id, zone = null, labels = {} } = broker;
  return (
    wrap(idProblem('broker id', id)) ??
    (zone === null ? null : wrap(idProblem('zone', zone))) ??
    fieldLimitProblem(`broker ${id}:`, brokerSettings, broker) ??
    labelsProblem(`broker ${id}`, labels)
  );
}

function modeProblem(change: ModeChange): Problem | null {
  const what = `${change.mode} of ${change.broker}:`;
  return fieldLimitProblem(what, modeChangeFields, change) ?? reasonProblem(what, change.reason);
}

function overrideProblem(id: string, { unset = [], ...set }: Override): Problem | null {
  if (unset.length + Object.keys(set).length === 0)
    return invalid(`broker ${id}: nothing to change: give a setting, or one to unset`);
  const both = unset.find((key) => key in set);
  if (both !== undefined) return invalid(`broker ${id}: ${both} is both set and unset: leave one out`);
  return brokerProblem({ id, ...set, labels: patchLabels({}, set.labels ?? {}) });
}

export function policyProblem(policy: Partial<Policy>): Problem | null {
  return fieldLimitProblem('policy', policyFields, policy) ?? wrap(rulesProblem(policy), 'policy ');
}

/** Checks a broker with all fields of a cluster file. Returns null if they are valid. */
export function brokerRowProblem(broker: Broker): Problem | null {
  const { id, registered } = broker;
  return (
    brokerProblem(broker) ??
    fieldLimitProblem(`broker ${id}:`, brokerFields, broker) ??
    brokerProblem({ id, ...registered }) ??
    firstProblem(MODES, (mode) => reasonProblem(`${mode} of ${id}:`, broker[mode]?.reason))
  );
}

/** Checks the numbers of an assignment. `clusterProblem` checks how its fields relate. */
export function assignmentCountersProblem(assignment: Assignment): Problem | null {
  return fieldLimitProblem(`assignment ${assignment.shard}:`, assignmentFields, assignment);
}

export function labelsProblem(what: string, labels: Readonly<Record<string, string>>): Problem | null {
  let mostBytes = 2;
  for (const key of Object.keys(labels)) {
    const value = labels[key] as string;
    if (key === '__proto__') return invalid(`${what}: a label cannot be named "__proto__"`);
    const bad =
      isPlainText(key) && isPlainText(value)
        ? null
        : (textProblem(`${what}: label`, key) ?? textProblem(`${what}: label ${quote(key)} with`, value));
    if (bad !== null) return invalid(bad);
    // This is an upper bound: without control characters, a UTF-16 unit takes at most three bytes in JSON.
    // Quotes and punctuation take six.
    mostBytes += 3 * (key.length + value.length) + 6;
  }
  if (mostBytes <= limits.MAX_LABELS_BYTES) return null;
  const bytes = utf8Bytes(JSON.stringify(labels));
  return bytes <= limits.MAX_LABELS_BYTES
    ? null
    : over(`${what}: labels take ${bytes} bytes as JSON, at most ${limits.MAX_LABELS_BYTES} are allowed`);
}

export function shardCountProblem(name: string, shards: number): Problem | null {
  const { min, max } = resourceSettings.shards;
  if (shards < min) return invalid(`resource ${name}: ${shards} shards, at least ${min} is needed`);
  return shards <= max ? null : over(`resource ${name}: ${shards} shards, at most ${max} are allowed`);
}

export function replicationFactorProblem(name: string, factor: number): Problem | null {
  const { min, max } = resourceSettings.replicationFactor;
  if (factor < min)
    return invalid(`resource ${name}: replicationFactor ${factor}, at least ${min} is needed`);
  return factor <= max
    ? null
    : over(`resource ${name}: replicationFactor ${factor}, at most ${max} is allowed`);
}

/** The message for a string that does not name a shard. */
export function notAShard(shard: string): string {
  return `${quote(shard)} is not a shard: write <kind>:<name>/<number>, for example stream:orders/3`;
}

function registrationProblem(broker: Extract<Command, { type: 'registerBroker' }>['broker']): Problem | null {
  const { id, addresses } = broker;
  const problem = brokerProblem(broker);
  if (problem !== null) return problem;
  const listeners = Object.entries(addresses);
  if (listeners.length > limits.MAX_ADDRESSES) {
    return over(`broker ${id}: ${listeners.length} addresses, at most ${limits.MAX_ADDRESSES} are allowed`);
  }
  for (const [name, address] of listeners) {
    const bad =
      idProblem(`broker ${id}: address name`, name) ?? textProblem(`broker ${id}: address ${name}`, address);
    if (bad !== null) return invalid(bad);
    const bytes = utf8Bytes(address);
    if (bytes < 1 || bytes > limits.MAX_ADDRESS_BYTES) {
      return over(
        `broker ${id}: address ${name} takes ${bytes} bytes, 1 to ${limits.MAX_ADDRESS_BYTES} are allowed`,
      );
    }
  }
  return storeProblem(broker);
}

function storeProblem(broker: {
  id: string;
  storeId?: string | null;
  starts?: number | null;
}): Problem | null {
  const { id, storeId = null, starts = null } = broker;
  if (storeId === null) {
    return starts === null
      ? null
      : invalid(`broker ${id}: starts counts how often a store was opened: send its storeId too`);
  }
  const unprintable = textProblem(`broker ${id}: storeId`, storeId);
  if (unprintable !== null) return invalid(unprintable);
  if (starts !== null && (starts < 1 || starts > MAX_COUNTER)) {
    return over(`broker ${id}: starts ${starts} must be 1 to ${MAX_COUNTER}`);
  }
  const bytes = utf8Bytes(storeId);
  return bytes >= 1 && bytes <= limits.MAX_STORE_ID_BYTES
    ? null
    : over(`broker ${id}: storeId takes ${bytes} bytes, 1 to ${limits.MAX_STORE_ID_BYTES} are allowed`);
}

function alterProblem(command: Extract<Command, { type: 'alterResource' }>): Problem | null {
  const { name, shards, replicationFactor, labels = {} } = command;
  return (
    (shards === undefined ? null : shardCountProblem(name, shards)) ??
    (replicationFactor === undefined ? null : replicationFactorProblem(name, replicationFactor)) ??
    labelsProblem(`resource ${name}`, patchLabels({}, labels))
  );
}

function selectionProblem(selection: Selection | null): Problem | null {
  const selector = selection?.selector ?? null;
  return selector === null ? null : wrap(selectorProblem(selector));
}

/** Checks the items of an inventory's part one by one. */
function inventoryProblem(part: Extract<Command, { type: 'takeInventory' }>): Problem | null {
  const { broker, brokers, resources, copies } = part;
  const longest = Math.max(brokers.length, resources.length, copies.length);
  return (
    tooMany('items in a list of an inventory', longest, MAX_INVENTORY_ITEMS) ??
    firstProblem([broker, ...brokers], (id) => wrap(idProblem('broker id', id))) ??
    firstProblem(resources, ({ id }) =>
      parseResource(id.replace(/@\d{1,9}$/, '')) === null
        ? invalid(`${quote(id)} is not the id of a resource`)
        : null,
    ) ??
    firstProblem(resources, ({ id, resourceRevision }) =>
      tooMany(
        `resourceRevision of ${quote(id)}`,
        part.seenRevision === undefined ? 0 : resourceRevision,
        limits.MAX_KEPT_COUNTER,
      ),
    ) ??
    firstProblem(copies, ({ shard, lastEpoch }) =>
      lastEpoch > limits.MAX_KEPT_COUNTER ? invalid(`${quote(shard)}: epoch ${lastEpoch} is too high`) : null,
    )
  );
}

function importPartProblem(part: Extract<Command, { type: 'importPart' }>): Problem | null {
  return (
    tooMany('part number of an import', part.part, limits.MAX_IMPORT_PARTS - 1) ??
    firstProblem(part.brokers, brokerRowProblem) ??
    firstProblem(part.brokers, storeProblem) ??
    firstProblem(part.resources, resourceProblem) ??
    firstProblem(part.resources, ({ name, createdRevision = 0 }) =>
      tooMany(`createdRevision of ${name}`, createdRevision, limits.MAX_KEPT_COUNTER),
    ) ??
    firstProblem(part.assignments, assignmentCountersProblem)
  );
}

function firstProblem<T>(rows: readonly T[], problemOf: (row: T) => Problem | null): Problem | null {
  for (const row of rows) {
    const problem = problemOf(row);
    if (problem !== null) return problem;
  }
  return null;
}

function tooMany(what: string, count: number, limit: number): Problem | null {
  return count <= limit ? null : over(`${what}: ${count}, at most ${limit}`);
}

function wrap(message: string | null, prefix = ''): Problem | null {
  return message === null ? null : invalid(prefix + message);
}
