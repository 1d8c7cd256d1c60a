import { hasReached } from '../../placement/model/features.ts';
import { EvenkeelError } from '../errors.ts';
import { requirementReader, type Requirement } from './since.ts';
import { COMMANDS, type Command } from './types.ts';

const READERS = Object.fromEntries(
  Object.entries(COMMANDS).map(([type, fields]) => [type, requirementReader(type, fields)]),
) as Record<Command['type'], ReturnType<typeof requirementReader>>;

/** Returns the lowest cluster version at which all members can apply a well-formed command. */
export function requirementOf(command: Command): Requirement {
  return READERS[command.type](command);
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
