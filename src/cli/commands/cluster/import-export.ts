import { resourceKey } from '../../../../placement/model/fields/names.ts';
import { wantedResourceFields } from '../../../../placement/model/resource/resource.ts';
import type { AdminClient } from '../../../client/index.ts';
import type { Assignment, Broker, ClusterFile, Resource } from '../../../../placement/model/index.ts';
import { type Question } from '../../framework/confirm.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import type { StagedImportItem } from '../../../wire/index.ts';
import { EvenkeelError } from '../../../errors.ts';
import { parseDocument } from '../../../platform/encoding/document.ts';
import { sourceOf } from '../../../platform/encoding/text-file.ts';
import { MAX_TIMEOUT_MS, parseList } from '../../framework/arguments.ts';
import { serialize, table, type Column } from '../../framework/output/output.ts';
import { clusterCommand, type Session } from '../../framework/cluster-command.ts';
import { yamlInPieces } from '../../framework/output/yaml.ts';
import type { CliCommand } from '../../framework/command.ts';
import { writeWholeFile } from '../../../platform/disk/whole-file.ts';
import { suggestLocal } from '../backup/sources.ts';
import { durationText } from '../../../views/duration.ts';
import { policyForFile } from '../resource/policy-file.ts';
import { cutOffCautions, finalQuestions } from '../resource/questions.ts';

/** The most bytes that the brackets and keys of a part take. */
const PART_OVERHEAD_BYTES = 64;
const PARTS_IN_FLIGHT = 3;
/**
 * An export with more rows than this puts each row on one line. Fully indented, it could be too long for
 * `import` to read.
 */
const MOST_INDENTED_ROWS = 10_000;
const ROWS_PER_WRITE = 1_000;

export function defineExport(command: CliCommand, environment: CliEnvironment): void {
  command
    .example('export --out cluster.json', 'export --for-apply --out settings.yaml')
    .option('--for-apply', 'print only the resources and the policy, as a file for `apply`')
    .option('--out <path>', 'write to this file; an existing file stays until the new export is complete')
    .option('--local', 'take the state of the node that answers, without a quorum; that node may be behind');
  clusterCommand(
    command,
    environment,
    async ({ client, format }, { out = '-', local = false, timeout, forApply }: ExportOptions) => {
      const pieces = forApply
        ? [
            serialize(
              await readForApply(client, local).catch(suggestLocal(local)),
              format === 'json' ? 'json' : 'yaml',
            ),
          ]
        : serializeInPieces(
            await exportCluster(client, { local, timeout }).catch(suggestLocal(local)),
            format === 'yaml',
          );
      if (out === '-') for (const piece of pieces) environment.out(piece);
      else await writeWholeFile(out, pieces);
    },
  );
}

/** Without `--timeout`, a call that handles the whole state gets the longest time limit. */
interface TimeLimit {
  readonly timeout?: number | undefined;
}

interface ExportOptions extends TimeLimit {
  readonly out?: string;
  readonly local?: boolean;
  readonly forApply?: boolean;
}

/** Returns the settings that `apply` takes, without ids, revisions or a pause. */
async function readForApply(client: AdminClient, local: boolean): Promise<object> {
  const how = { consistency: local ? 'local' : 'linearizable' } as const;
  const { policy } = await client.call('placement.policy.get', how);
  const { items } = await client.call('resource.list', how);
  const resources = items.map((row) =>
    Object.fromEntries(Object.entries(row).filter(([key]) => Object.hasOwn(wantedResourceFields, key))),
  );
  return { policy: policyForFile(policy), resources };
}

/** Returns the text of a cluster file in pieces, as JSON or YAML. */
function serializeInPieces(cluster: ClusterFile, isYaml: boolean): Iterable<string> {
  // In YAML the required `version` goes last. A file that is cut off is still valid YAML, but then fails as a
  // cluster file.
  const { version, ...rest } = cluster;
  if (isYaml) return yamlInPieces({ ...rest, version });
  const { brokers, resources, assignments } = cluster;
  const isLarge = brokers.length + resources.length + assignments.length > MOST_INDENTED_ROWS;
  return isLarge ? rowPerLine(cluster) : [serialize(cluster, 'json')];
}

/** Writes a cluster file as JSON, in pieces. */
function* rowPerLine(cluster: ClusterFile): Generator<string, void, void> {
  for (const [i, [key, value]] of Object.entries(cluster).entries()) {
    yield `${i === 0 ? '{' : ','}\n  ${JSON.stringify(key)}: `;
    if (!Array.isArray(value) || value.length === 0) {
      yield JSON.stringify(value);
      continue;
    }
    for (let from = 0; from < value.length; from += ROWS_PER_WRITE) {
      const lines = value.slice(from, from + ROWS_PER_WRITE).map((row) => `\n    ${JSON.stringify(row)}`);
      yield `${from === 0 ? '[' : ','}${lines.join(',')}`;
    }
    yield '\n  ]';
  }
  yield '\n}\n';
}

interface ImportOptions extends TimeLimit {
  readonly file?: string;
  readonly overwrite?: boolean;
  readonly discardRecords?: boolean;
  readonly stores?: readonly string[];
  readonly lost?: readonly string[];
  readonly list?: boolean;
  readonly abort?: string;
}

export function defineImport(command: CliCommand, environment: CliEnvironment): void {
  command
    .usage('[options] --file <path> | --list | --abort <import>')
    .example('import -f cluster.json', 'import -f cluster.json --overwrite --yes')
    .option('-f, --file <path>', 'the cluster file; - is standard input')
    .option('--overwrite', 'import into a cluster that is not empty; its records stay where they are')
    .option('--discard-records', 'with --overwrite: replace everything, so that brokers delete all records')
    .option(
      '--stores <reports...>',
      'rebuild a lost cluster from the export and these reports: `doctor -o json` of every broker',
    )
    .option('--lost <brokers...>', 'with --stores: the brokers whose data directories are gone', parseList)
    .option('--list', 'list unfinished imports instead')
    .option('--abort <import>', 'abort an unfinished import instead')
    .destructive();
  clusterCommand(command, environment, async (session, options: ImportOptions) => {
    const { file, overwrite, discardRecords, stores, lost, list, abort } = options;
    if ([file, list, abort].filter((given) => given !== undefined).length !== 1) {
      command.error('error: give one of -f, --file <path>, --list and --abort <import>');
    }
    if (lost !== undefined && stores === undefined) command.error('error: --lost needs --stores');
    if (discardRecords === true && (overwrite !== true || stores !== undefined))
      command.error('error: --discard-records needs --overwrite, and does not go with --stores');
    if (file !== undefined) await importFile(session, file, options);
    else if (abort !== undefined) {
      session.done(`aborted import ${abort}`, await session.client.call('import.abort', { importId: abort }));
    } else await listImports(session);
  });
}

async function importFile(
  { client, environment, confirm, done }: Session,
  file: string,
  options: ImportOptions,
): Promise<void> {
  const { overwrite = false, discardRecords = false, timeout } = options;
  const cluster = await withRecoveredCopies(environment, await readClusterFile(environment, file), options);
  if (overwrite)
    await confirm(...(await overwriteQuestions(client, cluster, sourceOf(file), discardRecords)));
  const answer = await importCluster(client, cluster, { overwrite, discardRecords, timeout });
  const { brokers, resources, assignments } = cluster;
  const counts = `${brokers.length} brokers, ${resources.length} resources, ${assignments.length} assignments`;
  done(`imported ${counts}`, answer);
}

async function overwriteQuestions(
  client: AdminClient,
  { resources }: ClusterFile,
  source: string,
  discardRecords: boolean,
): Promise<Question[]> {
  const { items } = await client.call('resource.list');
  const wanted = new Map(resources.map((row) => [resourceKey(row), row]));
  if (discardRecords) {
    const action = `delete all records, and replace every broker, resource and assignment with those of ${source}`;
    return [{ action, cautions: cutOffCautions(items) }];
  }
  const missing = items.filter((row) => !wanted.has(resourceKey(row)));
  return [
    {
      action: `replace the policy and the resources with those of ${source}`,
      cautions: cutOffCautions(missing),
    },
    ...finalQuestions(items.map((before) => ({ before, after: wanted.get(resourceKey(before)) ?? before }))),
  ];
}

async function withRecoveredCopies(
  environment: CliEnvironment,
  file: ClusterFile,
  { stores, lost }: ImportOptions,
): Promise<ClusterFile> {
  if (stores === undefined) return file;
  const { parseStoreReport, recoverCluster } = await import('../../../cluster-file/index.ts');
  const reports = [];
  for (const path of stores) reports.push(parseStoreReport(await environment.readText(path), sourceOf(path)));
  return recoverCluster(file, reports, lost);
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
  const files = await import('../../../cluster-file/index.ts');
  // The text is parsed in a separate step, so that a large export's text is freed before its rows are
  // checked.
  const value = await environment.readText(path).then((text) => parseUnlessKafka(text, sourceOf(path)));
  return files.readClusterFile(value, sourceOf(path), options);
}

/**
 * Matches output of Kafka's tools: the start of a line of `kafka-topics --describe` or `kcat -L`, or a
 * partition in Kafka's JSON.
 */
const KAFKA_OUTPUT =
  /^\s*Topic: ?\S+\s+(?:TopicId|Partition)|^Metadata for .* \(from broker|"topic"\s*:[^]{0,300}?"partition"\s*:/m;
const KAFKA_SAMPLE_CHARS = 10_000;

function parseUnlessKafka(text: string, source: string): unknown {
  const start = text.slice(0, KAFKA_SAMPLE_CHARS);
  if (!KAFKA_OUTPUT.test(start) || /\bresources\b"?\s*:/i.test(text)) return parseDocument(text, source);
  throw new EvenkeelError(
    'invalid_argument',
    `${source} is the output of a Kafka tool, not a cluster file: \`evenkeel kafka plan --topics\` reads it`,
  );
}

export async function exportCluster(
  client: AdminClient,
  { local = false, timeout: deadlineMs = MAX_TIMEOUT_MS }: ExportOptions = {},
): Promise<ClusterFile> {
  const how = local ? ({ consistency: 'local' } as const) : {};
  // A small read comes first, so that a missing quorum is reported within the usual time limit.
  await client.call('placement.policy.get', how);
  const { cluster } = await client.call('export', { deadlineMs, ...how });
  return cluster;
}

/** Stages the file in parts. The commit then makes all of them visible at once. */
export async function importCluster(
  client: AdminClient,
  cluster: ClusterFile & { readonly recovers?: number },
  {
    timeout: deadlineMs = MAX_TIMEOUT_MS,
    ...how
  }: TimeLimit & { readonly overwrite: boolean; readonly discardRecords?: boolean },
): Promise<Readonly<Record<string, unknown>>> {
  const { importId, maxPartBytes } = await client.call('import.begin');
  const { policy, stops, recovers, timeMs = null } = cluster;
  try {
    const parts = await stage(splitParts(cluster, maxPartBytes), (part, rows) =>
      client.call('import.part', { deadlineMs, importId, part, ...rows }),
    );
    return await client.call('import.commit', {
      deadlineMs,
      importId,
      parts,
      timeMs,
      policy,
      stops,
      recovers,
      ...how,
    });
  } catch (error) {
    // A failed abort is ignored. The parts then expire, or the commit has taken effect and there is nothing
    // to abort.
    await client.call('import.abort', { importId }).catch(() => undefined);
    throw error;
  }
}

interface Part {
  readonly brokers: Broker[];
  readonly resources: Resource[];
  readonly assignments: Assignment[];
}

/**
 * Sends the parts a few at a time, so that this process and all nodes work in parallel. After a failure it
 * waits for the parts under way, since one that arrived after the abort would begin the import again.
 *
 * @returns The number of parts.
 */
async function stage(
  parts: Generator<Part>,
  send: (part: number, rows: Part) => Promise<unknown>,
): Promise<number> {
  let count = 0;
  // A sender that fails closes the generator, which ends the others.
  const sender = async (): Promise<void> => {
    for (const rows of parts) await send(count++, rows);
  };
  const outcomes = await Promise.allSettled(Array.from({ length: PARTS_IN_FLIGHT }, sender));
  for (const outcome of outcomes) if (outcome.status === 'rejected') throw outcome.reason;
  return count;
}

function* splitParts(cluster: ClusterFile, maxPartBytes: number): Generator<Part> {
  let part: Part = { brokers: [], resources: [], assignments: [] };
  let bytes = 0;
  for (const list of ['brokers', 'resources', 'assignments'] as const) {
    for (const row of cluster[list]) {
      const rowBytes = Buffer.byteLength(JSON.stringify(row)) + 1;
      if (bytes > 0 && bytes + rowBytes > maxPartBytes - PART_OVERHEAD_BYTES) {
        yield part;
        part = { brokers: [], resources: [], assignments: [] };
        bytes = 0;
      }
      (part[list] as (typeof row)[]).push(row);
      bytes += rowBytes;
    }
  }
  if (bytes > 0) yield part;
}
