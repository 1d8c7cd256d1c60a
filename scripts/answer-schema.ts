import { z } from 'zod';
import { buildProgram, type CliCommand, type CliEnvironment } from '../src/cli/index.ts';
import { ERRORS } from '../src/errors.ts';
import { SchemaBook } from '../src/wire/describe/schema-book.ts';
import { findMethod } from '../src/wire/index.ts';
import { zoneFields } from '../src/wire/rpc/schemas/zones.ts';

const count = z.int().min(0);
const nextOffset = count.nullable().describe('the offset to read on from; `null`: no record is left');

function answerOf(name: string): z.ZodObject {
  const method = findMethod(name);
  if (method === undefined) throw new Error(`no method named ${name}: add the command to OWN_FIELDS`);
  return method.answer;
}

const path = z.string().describe('the path of a file');
const profile = z
  .object({ endpoints: z.string(), ca: path, cert: path, key: path, tokenFile: path })
  .partial();
const paused = z.boolean().describe('whether placement is paused');
const resourceChanges = [answerOf('resources.apply').partial().meta({ id: 'ResourceChanges' })];

const newGroup = z.object({
  clusterId: z.string(),
  nodeId: z.string(),
  address: z.string().describe('its peer address'),
  revision: count.describe('the revision at which the new group begins'),
  fromRevision: count.describe('the last revision that it has of the old one'),
});

const setAside = z.array(
  z.looseObject({
    id: count.describe('its number in the directory'),
    shard: z.string(),
    resourceRevision: count,
    end: count.describe('the offset after its last record'),
    droppedAtMs: count.describe('ms since 1970'),
    kept: z.boolean().describe('whether only an operator deletes it'),
  }),
);

const kafkaNotes = z
  .array(z.object({ code: z.string(), detail: z.string(), names: z.array(z.string()) }))
  .describe('what the operator should know; each code is stable');
const kafkaRow = z.looseObject({});
const kafkaRacks = { rackLosses: zoneFields.zoneLosses, rackTrade: zoneFields.zoneTrade };
const kafkaSpreads = { leaderSpread: count, copySpread: count, leaderSpreadAfterFailure: count };
const kafkaFigures = z.object({
  ...kafkaSpreads,
  topicLeaderSpread: count,
  topicCopySpread: count,
  rackViolations: count.nullable(),
  fullestBytes: count.nullable(),
});
const kafkaCost = z.object({
  partitions: count,
  leaderChanges: count,
  copies: count,
  bytes: count.nullable(),
});
const kafkaFullest = z.object({ broker: count, bytes: z.number() });
const kafkaCopies = kafkaCost.pick({ copies: true, bytes: true });

/** The commands whose fields are not those of the method with their name. Some have several forms. */
const OWN_FIELDS: Readonly<Record<string, readonly z.ZodObject[]>> = {
  'cluster epochs': ['cluster.epochs', 'cluster.epochs.raise', 'cluster.epochs.widen'].map(answerOf),
  'backup create': [z.object({ member: z.string(), revision: count, bytes: count })],
  'backup verify': [
    z.object({
      clusterId: z.string(),
      member: z.string().describe('the member whose state it is'),
      release: z.string().describe('the release that wrote it'),
      createdAtMs: count.describe('ms since 1970'),
      revision: count,
      brokers: count,
      resources: count,
      shards: count,
      tokens: count,
      events: count,
    }),
  ],
  restore: [newGroup],
  recover: [newGroup],
  history: [answerOf('history.list')],
  'broker append': [
    z.object({
      shard: z.string().optional().describe('with --key: the shard of the key'),
      offset: count.describe('the offset of the first new record'),
      epoch: count,
    }),
  ],
  'broker can-stop': [answerOf('broker.canStop')],
  'broker read': [
    z.object({
      records: z.array(z.object({ offset: count, epoch: count, value: z.string() })),
      end: count.describe('the offset after the last acknowledged record'),
      next: nextOffset,
    }),
  ],
  'broker remove': [z.object({ removed: z.array(z.string()).describe('the ids of the removed brokers') })],
  doctor: [
    z.object({
      kind: z.enum(['node', 'broker']),
      clusterId: z.string(),
      id: z.string(),
      problem: z.string().nullable().describe('what is wrong and what to do'),
      content: z.looseObject({}).nullable().describe('counts of what the directory has'),
    }),
  ],
  import: [answerOf('import.commit'), answerOf('import.list'), answerOf('import.abort')],
  'kafka assign': [
    z.object({
      replicaAssignment: z.string(),
      replicas: z.array(z.array(count)),
      existing: count.describe('how many of the partitions exist already'),
      brokers: z.array(kafkaRow).describe('what each has afterwards'),
      ...kafkaRacks,
      kafkaCommand: z.array(z.string()).optional().describe('with --topic: the program and its arguments'),
      executed: z.boolean().optional(),
      notes: kafkaNotes,
    }),
  ],
  'kafka levels': [
    z.object({
      topics: z.array(kafkaRow).describe('the worst first'),
      brokers: z.array(kafkaRow),
      rackViolations: z.array(kafkaRow).nullable().describe('null without racks'),
      ...kafkaSpreads,
      worstPair: z
        .object({ brokers: z.array(count), shared: count, of: count })
        .optional()
        .describe('the two brokers that have the most partitions in common'),
      loadRatio: z.number().optional().describe('with --load'),
      ...kafkaRacks,
      notes: kafkaNotes,
    }),
  ],
  'kafka plan': [
    z.object({
      topics: count,
      partitions: count,
      before: kafkaFigures,
      after: kafkaFigures,
      fullest: z
        .object({ before: kafkaFullest, after: kafkaFullest })
        .nullable()
        .describe('the broker with the most bytes; `null` without sizes'),
      brokers: z.array(kafkaRow),
      changes: kafkaCost,
      lowerBound: kafkaCost.pick({ leaderChanges: true, copies: true }),
      elections: count.describe('partitions that need only an election'),
      batches: z.array(
        kafkaCost.extend({
          kind: z.enum(['reorder', 'restore', 'copy']),
          need: z.enum(['repair', 'drain', 'level']),
        }),
      ),
      causes: z
        .object({ repair: kafkaCopies, drain: kafkaCopies, zones: kafkaCopies, levelling: kafkaCopies })
        .describe('the copies by their cause'),
      neededOnly: kafkaRow.nullable().describe('the end without the optional copies'),
      deferred: kafkaCopies.nullable().describe('what the budget leaves for the next plan'),
      zonePolicy: z.string(),
      prices: z.array(kafkaRow).describe('of the chosen zone policy, if the racks differ in size'),
      rackLossesBefore: zoneFields.zoneLosses,
      ...kafkaRacks,
      notes: kafkaNotes,
      files: z.array(z.string()).describe('the names of the files in --out'),
    }),
  ],
  'kafka run': [
    z.object({
      moved: count,
      alreadyDone: count.describe('partitions that were at their targets before the run'),
      skipped: count,
      emptied: z.array(count).describe('the removed brokers, seen without a replica'),
      demoted: z.array(count).describe('the demoted brokers, seen without a leadership'),
      notes: kafkaNotes,
    }),
    z.object({ cancelled: z.array(z.string()), notes: kafkaNotes }),
  ],
  'move cancel': [answerOf('move.cancel'), answerOf('move.cancelAll')],
  'move list': [answerOf('move.list').extend({ paused })],
  'placement levels': [answerOf('placement.levels').extend({ paused })],
  'placement policy': [answerOf('placement.policy.get'), answerOf('placement.policy.set')],
  plan: [answerOf('placement.plan')],
  'profile list': [z.object({ items: z.array(profile.extend({ name: z.string(), current: z.boolean() })) })],
  'profile set': [z.object({ name: z.string() })],
  'profile use': [z.object({ name: z.string() })],
  'raft transfer': [
    answerOf('raft.transfer').extend({
      from: z.string().nullable().describe('the old leader, if it is known'),
    }),
  ],
  apply: [
    answerOf('resources.apply')
      .partial()
      .extend({
        policyChanges: z
          .array(z.object({ key: z.string(), before: z.unknown(), after: z.unknown() }))
          .optional()
          .describe('the keys of the policy that differ from the files'),
      }),
  ],
  'resource create': resourceChanges,
  'resource alter': resourceChanges,
  'resource protect': resourceChanges,
  'resource unprotect': resourceChanges,
  'broker kept': [
    z.object({
      copies: setAside,
      records: z
        .array(z.object({ offset: count, epoch: count, value: z.string(), base64: z.string().optional() }))
        .optional()
        .describe('with a shard: the records of its copy'),
      next: nextOffset.optional(),
    }),
  ],
  'broker append-kept': [
    z.object({
      shard: z.string().describe('the shard that has the records now'),
      from: count.describe('the offset in the copy of the first record that the shard lacked'),
      found: count.describe('how many records from there on it already had at a later offset'),
      appended: count,
    }),
  ],
  'broker delete-kept': [z.object({ copies: setAside })],
  'broker undrop': [
    z.object({ shards: z.array(z.string()).describe('the ids of the shards that got a copy back') }),
  ],
  'resource delete': resourceChanges,
  'security init': [
    z.object({
      clusterId: z.string(),
      ca: path,
      tokenFile: path,
      members: z.array(z.object({ id: z.string(), issued: z.boolean(), flags: z.array(z.string()) })),
    }),
  ],
  'security issue': [z.object({ ca: path, cert: path, key: path })],
  'security token create': [answerOf('security.token.create').omit({ token: true })],
  'shard discard-unsaved': [answerOf('shard.discardUnsaved')],
  'shard list': [answerOf('shard.list').omit({ next: true })],
  simulate: [
    z.object({
      settled: z.boolean(),
      passes: count,
      phases: z.array(z.looseObject({})).describe('see docs/reference/cluster-file.md'),
      history: z.array(z.looseObject({})).optional().describe('with --history; see docs/reference/events.md'),
    }),
  ],
  version: [
    z.object({
      client: z.string(),
      servers: z.array(z.object({ id: z.string(), version: z.string().nullable() })),
    }),
  ],
};

export const ENVELOPE = z.object({
  command: z.string().describe('the noun and the verb, such as `broker list`'),
  revision: count.nullable().describe('the revision of the cluster that the answer shows'),
  term: count.nullable().describe('the Raft term of the node that replied'),
  leaderId: z.string().nullable().describe('the Raft leader that it knows'),
  error: z
    .object({
      code: z.enum(Object.keys(ERRORS)).describe('a stable code'),
      message: z.string().describe('what is wrong and what to do, for people'),
      retriable: z.boolean().describe('whether the same command may succeed later'),
      exitCode: count,
      data: z.looseObject({
        outcome: z.literal('unknown').optional().describe('the write may still take effect'),
      }),
    })
    .optional()
    .describe('present if the command failed; its own fields are absent then'),
});

/** `stream list` is `resource list`. */
export function withoutAlias(command: string): string {
  return command.replace(/^(stream|cache) /, 'resource ');
}

/** Returns the forms of a command's own fields. */
export function fieldsOf(command: string): readonly z.ZodObject[] {
  return OWN_FIELDS[command] ?? [answerOf(withoutAlias(command).replaceAll(' ', '.'))];
}

/** Returns the commands, from this one down, that print an answer. `export` prints a cluster file instead. */
export async function answering(command: CliCommand): Promise<string[]> {
  await command.loadAll();
  if (command.commands.length > 0) return (await Promise.all(command.commands.map(answering))).flat();
  const hasFormats = command.options.some(({ long }) => long === '--output');
  return hasFormats && command.path !== 'export' ? [command.path] : [];
}

/** Returns the text of docs/cli.schema.json. */
export async function answerSchema(): Promise<string> {
  const commands = await answering(buildProgram({} as CliEnvironment, []));
  const book = new SchemaBook();
  const cases = [...new Set(commands.map(withoutAlias))].map((command) => ({
    properties: { command: { enum: commands.filter((each) => withoutAlias(each) === command) } },
    anyOf: fieldsOf(command).map((fields) => book.convert(fields)),
  }));
  const schema = {
    $schema: 'https://json-schema.org/draft/2020-12/schema',
    title: 'An answer of evenkeel -o json',
    description: 'Later releases may add fields.',
    ...book.convert(ENVELOPE),
    anyOf: [{ required: ['error'] }, ...cases],
    $defs: book.schemas,
  };
  const tidy = (key: string, value: unknown): unknown =>
    value === Number.MAX_SAFE_INTEGER || (key === 'format' && value === 'int64') ? undefined : value;
  return `${JSON.stringify(schema, tidy, 2).replaceAll('#/components/schemas/', '#/$defs/')}\n`;
}
