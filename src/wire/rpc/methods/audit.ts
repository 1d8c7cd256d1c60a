import * as z from 'zod';
import { AUDIT_TAIL_LINES } from '../../../access/index.ts';
import { EvenkeelError } from '../../../errors.ts';
import { counterSchema } from '../schemas/common.ts';
import { defineRead, type RpcContext } from '../method.ts';
import { MEMBER_TIMEOUT_MS } from '../../../health/index.ts';

const auditLine = z.object({
  time: z.string().describe("when the call ended, by the node's clock, in ISO 8601"),
  node: z.string().describe('the node that got the call'),
  sequence: counterSchema.describe('grows with each line of that node'),
  principal: z.string().nullable().describe('the caller; `null`: it is not known'),
  address: z.string().describe("the caller's IP address"),
  method: z.string().describe('a method, `broker/<request>`, or an HTTP verb and path'),
  params: z.record(z.string(), z.unknown()).describe('without secrets; long ones are left out'),
  requestId: z.string().nullable().describe("the `requestId` of a call, or the `id` of a broker's request"),
  result: z.string().describe('`ok`, or the code of the error'),
  revision: counterSchema.describe('the revision of the state after the call'),
  tokenId: z.string().optional().describe("the id of the caller's token, if it has one"),
  failures: counterSchema.optional().describe('failed logins of this address in the current minute'),
});
type AuditLine = z.output<typeof auditLine>;

const CURSOR = /^(?:[\w.-]{1,128}:\d{1,16}(?:,|$)){1,64}$/;

const tail = defineRead({
  role: 'admin',
  name: 'audit.tail',
  summary: `Returns the newest audit lines of all members; each keeps its last ${AUDIT_TAIL_LINES} in memory`,
  params: {
    limit: z.int().min(1).max(AUDIT_TAIL_LINES).default(20).describe('the most lines to return'),
    after: z
      .string()
      .regex(CURSOR, 'must be the `next` of an earlier call')
      .optional()
      .describe('the `next` of an earlier call: returns only later lines'),
  },
  answer: {
    items: z.array(auditLine).describe('the oldest first'),
    next: z.string().describe('for `after`'),
    missing: z.array(z.string()).describe('members that did not respond'),
  },
  http: { verb: 'GET', path: '/audit' },
  async handler(context, { limit, after = '' }) {
    const seen = new Map(after.split(',').map((part) => [part.split(':')[0], Number(part.split(':')[1])]));
    const members = await Promise.all(
      context.node.raftStatus().members.map(async ({ id }) => {
        const from = seen.get(id) ?? 0;
        const lines = await readLines(context, id, { after: from, limit });
        return { id, lines, last: lines?.at(-1)?.sequence ?? from };
      }),
    );
    const all = members.flatMap(({ lines }) => lines ?? []).sort((a, b) => a.sequence - b.sequence);
    return {
      items: all.slice(-limit),
      next: members.map(({ id, last }) => `${id}:${last}`).join(','),
      missing: members.filter(({ lines }) => lines === null).map(({ id }) => id),
    };
  },
});

async function readLines(
  context: RpcContext,
  member: string,
  range: { after: number; limit: number },
): Promise<AuditLine[] | null> {
  try {
    const timeoutMs = Math.min(MEMBER_TIMEOUT_MS, context.remainingMs());
    const { lines } = await context.node.askMember(member, 'node.audit', range, timeoutMs);
    return lines.map((line) => auditLine.parse(JSON.parse(line)));
  } catch (error) {
    if (!(error instanceof EvenkeelError)) throw error;
    return null;
  }
}

export const AUDIT_METHODS = [tail];
