import type { AdminClient } from '../client/index.ts';
import type { Assignment, Broker, ClusterFile, Resource } from '../../placement/index.ts';
import type { CliEnvironment } from './environment.ts';
import type { StagedImportItem } from '../wire/index.ts';
import { serialize, table, type Column } from './output.ts';
import { clusterCommand, type Session } from './cluster-command.ts';
import type { CliCommand } from './command.ts';
import { durationText } from '../views/duration.ts';

/** The most bytes that the brackets and keys of a part take. */
const PART_OVERHEAD_BYTES = 64;

export function defineExport(command: CliCommand, environment: CliEnvironment): void {
  clusterCommand(command.example('export > cluster.json'), environment, async ({ client, format }) => {
    const cluster = await exportCluster(client);
    // A cluster file is JSON or YAML, without the envelope of an answer.
    environment.out(serialize(cluster, format === 'yaml' ? 'yaml' : 'json'));
  });
}

interface ImportOptions {
  readonly file?: string;
  readonly overwrite?: boolean;
  readonly list?: boolean;
  readonly abort?: string;
}

export function defineImport(command: CliCommand, environment: CliEnvironment): void {
  command
    .usage('[options] --file <path> | --list | --abort <import>')
    .example('import -f cluster.json', 'import -f cluster.json --overwrite --yes')
    .option('-f, --file <path>', 'the cluster file; - is standard input')
    .option('--overwrite', 'replace all data of a cluster that is not empty')
    .option('--list', 'list unfinished imports instead')
    .option('--abort <import>', 'abort an unfinished import instead')
    .destructive();
  clusterCommand(command, environment, async (session, options: ImportOptions) => {
    const { file, overwrite, list, abort } = options;
    if ([file, list, abort].filter((given) => given !== undefined).length !== 1) {
      command.error('error: give one of -f, --file <path>, --list and --abort <import>');
    }
    if (file !== undefined) await importFile(session, file, overwrite === true);
    else if (abort !== undefined) {
      session.done(`aborted import ${abort}`, await session.client.call('import.abort', { importId: abort }));
    } else await listImports(session);
  });
}

async function importFile(
  { client, environment, confirm, done }: Session,
  file: string,
  overwrite: boolean,
): Promise<void> {
  const cluster = await readClusterFile(environment, file);
  if (overwrite)
    await confirm(`replace every broker, resource and assignment with those of ${sourceOf(file)}`);
  const answer = await importCluster(client, cluster, overwrite);
  const { brokers, resources, assignments } = cluster;
  const counts = `${brokers.length} brokers, ${resources.length} resources, ${assignments.length} assignments`;
  done(`imported ${counts}`, answer);
}

const STAGED_COLUMNS: readonly Column<StagedImportItem>[] = [
  { name: 'IMPORT', cell: ({ importId }) => importId },
  { name: 'PARTS', cell: ({ parts }) => parts },
  { name: 'ROWS', cell: ({ rows }) => rows },
  { name: 'EXPIRES IN', cell: ({ expiresInMs }) => durationText(expiresInMs) },
];

async function listImports({ client, show }: Session): Promise<void> {
  const answer = await client.call('import.list');
  show({ data: answer, text: (wide) => table(STAGED_COLUMNS, answer.items, wide) });
}

export async function readClusterFile(
  environment: CliEnvironment,
  path: string,
  options: { readonly fresh?: boolean } = {},
): Promise<ClusterFile> {
  const { parseClusterFile } = await import('../cluster-file/index.ts');
  return parseClusterFile(await environment.readText(path), sourceOf(path), options);
}

/** Returns the name of a file for messages. */
export function sourceOf(path: string): string {
  return path === '-' ? 'standard input' : path;
}

export async function exportCluster(client: AdminClient): Promise<ClusterFile> {
  const { cluster } = await client.call('export');
  return cluster;
}

/** Stages the file in parts. The commit then makes all of them visible at once. */
export async function importCluster(
  client: AdminClient,
  cluster: ClusterFile,
  overwrite: boolean,
): Promise<Readonly<Record<string, unknown>>> {
  const { importId, maxPartBytes } = await client.call('import.begin');
  const parts = splitParts(cluster, maxPartBytes);
  const { policy, stops, timeMs = null } = cluster;
  try {
    for (const [part, rows] of parts.entries()) {
      await client.call('import.part', { importId, part, ...rows });
    }
    return await client.call('import.commit', {
      importId,
      parts: parts.length,
      timeMs,
      policy,
      stops,
      overwrite,
    });
  } catch (error) {
    // If the abort fails too, the parts expire. If the commit did take effect, there is nothing to abort.
    await client.call('import.abort', { importId }).catch(() => undefined);
    throw error;
  }
}

interface Part {
  readonly brokers: Broker[];
  readonly resources: Resource[];
  readonly assignments: Assignment[];
}

function splitParts(cluster: ClusterFile, maxPartBytes: number): Part[] {
  const parts: Part[] = [];
  let bytes = Infinity;
  /** Returns the last part, or a new one if the row does not fit. */
  const partFor = (row: object): Part => {
    const rowBytes = Buffer.byteLength(JSON.stringify(row)) + 1;
    const last = parts.at(-1);
    if (last !== undefined && bytes + rowBytes <= maxPartBytes - PART_OVERHEAD_BYTES) {
      bytes += rowBytes;
      return last;
    }
    const part = { brokers: [], resources: [], assignments: [] };
    parts.push(part);
    bytes = rowBytes;
    return part;
  };
  for (const row of cluster.brokers) partFor(row).brokers.push(row);
  for (const row of cluster.resources) partFor(row).resources.push(row);
  for (const row of cluster.assignments) partFor(row).assignments.push(row);
  return parts;
}
