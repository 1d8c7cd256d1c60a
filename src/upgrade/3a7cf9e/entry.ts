import { decodeStored, encodeStored } from '../../platform/encoding/msgpack.ts';
import type { ChangeSet, ClusterState } from '../../state/index.ts';
import type { OldCommand } from './commands.ts';
import { confirm, registerBroker, removeBroker, report, setDrain, setLifecycle } from './rules/broker.ts';
import { importCommit, importPart } from './rules/import.ts';
import { placement } from './rules/placement.ts';
import { abandonShard, alterResource, createResource, deleteResource, setPolicy } from './rules/resource.ts';
import { completeHeader } from './snapshot.ts';

/** The entry format of a command that is carried over from 0.0.0. Every other entry is a map. */
const CARRIED_FORMAT = 0;
/** The first byte of a MessagePack `fixarray` of three values. */
const THREE_VALUES = 0x93;

type CarriedEntry = [format: number, timeMs: number, command: OldCommand | null];

/** Encodes an entry that the rules of 0.0.0 apply. Without a command, only its time counts. */
export function encodeCarriedEntry(timeMs: number, command: OldCommand | null): Uint8Array {
  const entry: CarriedEntry = [CARRIED_FORMAT, timeMs, command];
  return new Uint8Array(encodeStored(entry));
}

export function isCarriedEntry(data: Uint8Array): boolean {
  return data[0] === THREE_VALUES && data[1] === CARRIED_FORMAT;
}

/**
 * Applies an entry as 0.0.0 did. Today's rules would refuse or write other rows than those that brokers have seen. The
 * result is the state that `loadOldSnapshot` makes of that release's snapshot at this index, so members agree wherever
 * their snapshots end.
 */
export function applyCarriedEntry(state: ClusterState, index: number, data: Uint8Array): ChangeSet | null {
  const [, timeMs, command] = decodeStored(data) as CarriedEntry;
  // The header is set directly, since `begin` would let imports expire, which 0.0.0 did not do.
  state.loadHeader({ ...state.header, appliedIndex: index, timeMs: Math.max(state.timeMs, timeMs) });
  if (command !== null) run(state, command);
  const changes = state.end();
  completeHeader(state);
  return changes;
}

function run(state: ClusterState, command: OldCommand): void {
  switch (command.type) {
    case 'registerBroker':
      return registerBroker(state, command);
    case 'setLifecycle':
      return setLifecycle(state, command);
    case 'setDrain':
      return setDrain(state, command);
    case 'removeBroker':
      return removeBroker(state, command);
    case 'report':
      return report(state, command);
    case 'confirm':
      return confirm(state, command);
    case 'createResource':
      return createResource(state, command);
    case 'alterResource':
      return alterResource(state, command);
    case 'deleteResource':
      return deleteResource(state, command);
    case 'abandonShard':
      return abandonShard(state, command);
    case 'placement':
      return placement(state, command);
    case 'setPolicy':
      return setPolicy(state, command);
    case 'importPart':
      return importPart(state, command);
    case 'importCommit':
      return importCommit(state, command);
    case 'openSession':
      return;
  }
}
