import * as z from 'zod';
import { exportCluster } from '../../../cluster-file/index.ts';
import { MAX_IMPORT_PARTS } from '../../../command/index.ts';
import { EvenkeelError } from '../../../errors.ts';
import { IMPORT_EXPIRY_MS } from '../../../state/index.ts';
import {
  assignmentRowSchema,
  brokerRowSchema,
  counterSchema,
  importedBrokerSchema,
  importedResourceSchema,
  layoutSchema,
  policySchema,
  resourceRowSchema,
  stopSchema,
} from '../schemas/common.ts';
import { inTurns } from '../../../platform/slices.ts';
import { openSession } from './session.ts';
import { defineRead, defineWrite } from '../method.ts';

/** The most bytes in one part of an import, as JSON. */
const MAX_IMPORT_PART_BYTES = 256 * 1024;

const importId = z
  .string()
  .regex(/^[1-9]\d{0,15}$/, 'must be the importId that import.begin returned')
  .describe('the id of the import, from `import.begin`');

const exported = defineRead({
  role: 'view',
  name: 'export',
  summary: 'Returns the whole cluster as a cluster file',
  params: {
    version: z
      .int()
      .min(2, 'must be at least 2, since format 1 lacks settings of the policy')
      .default(2)
      .describe('the newest format that the caller reads, at least 2'),
  },
  answer: {
    cluster: z
      .strictObject({
        version: z
          .literal([1, 2])
          .describe('the format: 2 if the policy sets `balanceTotals`, and 1 otherwise'),
        timeMs: counterSchema.exactOptional().describe('the cluster time of the export'),
        brokers: z.array(brokerRowSchema).describe('every broker'),
        resources: z.array(resourceRowSchema).describe('every stream and cache'),
        assignments: z.array(assignmentRowSchema).describe('every placed shard'),
        policy: policySchema.describe('the placement policy'),
        layout: layoutSchema.exactOptional().describe('the layout that stands, unless it is finished'),
      })
      .describe('the cluster file'),
  },
  http: { verb: 'GET', path: '/export' },
  async handler(context) {
    const { node, clock } = context;
    // Only the leader's clock advances cluster time. Without a leader this node's last value is used.
    const nowMs = await context.askLeader('cluster.time', {}).catch(() => node.clusterTimeMs());
    await context.admitLarge();
    const { revision } = node.state;
    const steps = exportCluster(node.state, z.int().parse(nowMs));
    return { revision, cluster: await inTurns(steps, clock) };
  },
});

const begin = defineWrite({
  role: 'admin',
  name: 'import.begin',
  summary: 'Begins an import: its parts are staged under the importId and become visible with the commit',
  params: {},
  answer: {
    importId,
    maxPartBytes: counterSchema.describe('the most bytes in one part, as JSON'),
    maxParts: counterSchema.describe('the most parts of one import'),
  },
  http: { verb: 'POST', path: '/imports' },
  async handler(context) {
    // The import's id is the number of a new session, because such a number is never reused.
    const { revision, session } = await openSession(context);
    return {
      revision,
      importId: String(session),
      maxPartBytes: MAX_IMPORT_PART_BYTES,
      maxParts: MAX_IMPORT_PARTS,
    };
  },
});

const part = defineWrite({
  role: 'admin',
  name: 'import.part',
  summary: 'Stages one part of an import, which stays invisible until the commit',
  params: {
    importId,
    part: z
      .int()
      .min(0)
      .max(MAX_IMPORT_PARTS - 1)
      .describe('the number of this part, from 0'),
    brokers: z.array(importedBrokerSchema).default([]).describe('brokers to stage'),
    resources: z.array(importedResourceSchema).default([]).describe('streams and caches to stage'),
    assignments: z.array(assignmentRowSchema).default([]).describe('assignments to stage'),
  },
  answer: {},
  http: { verb: 'PUT', path: '/imports/{importId}/parts/{part}' },
  async handler(context, { importId: id, part: number, brokers, resources, assignments }) {
    const bytes = Buffer.byteLength(JSON.stringify([brokers, resources, assignments]));
    if (bytes > MAX_IMPORT_PART_BYTES) {
      const message = `import.part: the part has ${bytes} bytes; split it, the limit is ${MAX_IMPORT_PART_BYTES}`;
      throw new EvenkeelError('limit_exceeded', message);
    }
    const rows = { brokers, resources, assignments };
    const { revision } = await context.propose({ type: 'importPart', importId: id, part: number, ...rows });
    return { revision };
  },
});

const commit = defineWrite({
  role: 'admin',
  name: 'import.commit',
  summary: 'Replaces the state with the staged parts; only with `overwrite` if the cluster is not empty',
  params: {
    importId,
    parts: z.int().min(0).max(MAX_IMPORT_PARTS).describe('how many parts were staged'),
    timeMs: counterSchema
      .nullable()
      .default(null)
      .describe('the cluster time at which the file was exported'),
    policy: policySchema.describe('the policy of the file'),
    stops: z.array(stopSchema).readonly().optional().describe('the pauses and cancellations of the file'),
    overwrite: z.boolean().default(false).describe('replace a cluster that is not empty'),
    discardRecords: z
      .boolean()
      .default(false)
      .describe(
        'also replace the brokers and the assignments of a cluster with records; brokers then delete them all',
      ),
    recovers: counterSchema
      .optional()
      .describe('the lineage of the lost cluster whose stores the parts describe'),
  },
  answer: {},
  http: { verb: 'POST', path: '/imports/{importId}/commit' },
  async handler(
    context,
    { importId: id, parts, timeMs, policy, stops, overwrite, discardRecords, recovers },
  ) {
    // `discardRecords` accepts the loss of what every store holds. Lineage 0 expresses that, because no
    // broker knows that lineage.
    const accounted = recovers ?? (discardRecords ? 0 : undefined);
    const command = {
      type: 'importCommit',
      importId: id,
      parts,
      timeMs,
      policy,
      overwrite,
      ...(stops && { stops }),
      keepsRecords: !discardRecords,
      ...(accounted !== undefined && { recovers: accounted }),
    } as const;
    const { revision } = await context.propose(command);
    return { revision };
  },
});

const stagedImport = z.object({
  importId,
  parts: counterSchema.describe('parts staged so far'),
  rows: counterSchema.describe('rows in those parts'),
  expiresInMs: counterSchema.describe('the time until it is dropped, unless another part arrives'),
});
export type StagedImportItem = z.output<typeof stagedImport>;

const list = defineRead({
  role: 'view',
  name: 'import.list',
  summary:
    'Returns the imports that are neither committed nor aborted; each expires an hour after its last part',
  params: {},
  answer: { items: z.array(stagedImport).describe('the oldest first') },
  http: { verb: 'GET', path: '/imports' },
  handler({ node }) {
    const nowMs = node.clusterTimeMs();
    const items = node.state.stagedImports.map(({ importId: id, parts, rows, lastPartAtMs }) => ({
      importId: id,
      parts,
      rows,
      expiresInMs: Math.max(0, lastPartAtMs + IMPORT_EXPIRY_MS - nowMs),
    }));
    return { items };
  },
});

const abort = defineWrite({
  role: 'admin',
  name: 'import.abort',
  summary: 'Deletes the staged parts of an import',
  params: { importId },
  answer: {},
  http: { verb: 'DELETE', path: '/imports/{importId}' },
  async handler(context, { importId: id }) {
    const { revision } = await context.propose({ type: 'abortImport', importId: id });
    return { revision };
  },
});

export const IMPORT_METHODS = [exported, begin, part, commit, list, abort];
