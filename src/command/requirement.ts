import { hasReached, versionOf } from '../../placement/model/features.ts';
import { EvenkeelError } from '../errors.ts';
import { requirementReader, type Requirement } from './since.ts';
import { COMMANDS, type Command } from './types.ts';
import { isForWorkers } from './worker-resources.ts';

const READERS = Object.fromEntries(
  Object.entries(COMMANDS).map(([type, fields]) => [type, requirementReader(type, fields)]),
) as Record<Command['type'], ReturnType<typeof requirementReader>>;

/** Returns the lowest cluster version at which all members can apply a well-formed command. */
export function requirementOf(command: Command): Requirement {
  const requirement = READERS[command.type](command);
  const isRaised = requirement.version < versionOf('workers') && createsForWorkers(command);
  return isRaised ? { version: versionOf('workers'), what: 'a resource for workers' } : requirement;
}

/**
 * Whether the command creates a resource for workers. That uses no new field, but an earlier release would
 * refuse it.
 */
function createsForWorkers(command: Command): boolean {
  if (command.type === 'createResource') return isForWorkers(command.resource);
  return command.type === 'applyResources' && command.resources.some(isForWorkers);
}

/** Returns `upgrade_required` if the cluster's version is too low for something, or else null. */
export function versionRefusal({ version, what }: Requirement, clusterVersion: number): EvenkeelError | null {
  if (hasReached({ clusterVersion }, version)) return null;
  return new EvenkeelError(
    'upgrade_required',
    `${what} needs cluster version ${version}, and the cluster is at ${clusterVersion}: ` +
      '`evenkeel cluster version` shows what keeps it there',
    { needs: version, clusterVersion },
  );
}
