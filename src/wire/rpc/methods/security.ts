import * as z from 'zod';
import { versionOf } from '../../../../placement/model/features.ts';
import { compareStrings } from '../../../../placement/model/index.ts';
import {
  ANONYMOUS,
  AUTH_MODES,
  hasIdPrefix,
  hasRole,
  LIMIT_SYNTAX,
  parseRights,
} from '../../../access/index.ts';
import { versionRefusal } from '../../../command/index.ts';
import { EvenkeelError } from '../../../errors.ts';
import { OPERATOR_ROLES } from '../../../protocol/index.ts';
import { counterSchema, idSchema } from '../schemas/common.ts';
import { tokenCreation } from '../../../node/index.ts';
import { defineRead, defineWrite } from '../method.ts';

const DAY_MS = 24 * 3_600_000;
const DEFAULT_LIFETIME_MS = 90 * DAY_MS;
const MAX_LIFETIME_MS = 3_650 * DAY_MS;

const id = z.string().describe('the public part of the token, after `evk_`');
const name = idSchema.describe('the name of the token; its principal is `token:<name>`');
const ROLE_TEXT =
  '`view`, `operate`, `admin` or `broker:<id>`; limited to resources as in `operate@carts+ads-*`, or for a prefix of ids as in `broker:carts-*@carts`';
const role = z.string().describe(ROLE_TEXT);
const expiresAtMs = counterSchema.nullable().describe('when it expires, ms since 1970; `null`: never');

const tokenItem = z.object({
  id,
  name,
  role,
  createdBy: z.string().describe('the principal that made it'),
  createdAtMs: counterSchema.describe('when it was made, ms since 1970'),
  expiresAtMs,
  expired: z.boolean().describe('whether it has expired, by the clock of this node'),
  lastUsedAtMs: counterSchema
    .nullable()
    .describe('its last use to about a minute, ms since 1970; `null`: never'),
});

const create = defineWrite({
  role: 'admin',
  name: 'security.token.create',
  summary: 'Makes a token and returns it, this once; the cluster keeps only a salted hash',
  params: {
    name: name
      .refine((text) => !text.startsWith('bootstrap-'), 'names that begin with bootstrap- are reserved')
      .describe('unique among tokens; its principal is `token:<name>`'),
    role: z
      .string()
      .refine(
        (text): boolean => parseRights(text) !== null,
        `a role is view, operate, admin or broker:<id>; ${LIMIT_SYNTAX}`,
      )
      .describe(ROLE_TEXT),
    expiresInMs: z
      .int()
      .min(1)
      .max(MAX_LIFETIME_MS)
      .nullable()
      .default(DEFAULT_LIFETIME_MS)
      .describe('its lifetime; `null`: it never expires'),
  },
  answer: {
    id,
    name,
    role,
    expiresAtMs,
    token: z.string().describe('the secret, for `Authorization: Bearer`'),
  },
  http: { verb: 'POST', path: '/security/tokens' },
  async handler(context, params) {
    const needed = { version: versionOf('idPrefixes'), what: 'a prefix of ids' };
    const tooEarly = versionRefusal(needed, context.node.state.clusterVersion);
    if (tooEarly !== null && hasIdPrefix(parseRights(params.role)!)) throw tooEarly;
    const { id: minted, token, verifier } = context.mintToken();
    const createdAtMs = Math.floor(context.clock.wallNow());
    const endMs = params.expiresInMs === null ? null : createdAtMs + params.expiresInMs;
    const shown = { id: minted, name: params.name, role: params.role, expiresAtMs: endMs };
    const createdBy = context.principal ?? ANONYMOUS.name;
    const row = { ...shown, verifier, bootstrap: false, createdBy, createdAtMs };
    const { revision, value } = await context.propose(tokenCreation(context.node, row));
    // A retry gets the stored result of the first try, but the secret of that token was never stored.
    if (!z.object({ id: z.literal(minted) }).safeParse(value).success) {
      const message = `an earlier try made the token ${params.name}, but its secret was lost with the answer: revoke it and create it again`;
      throw new EvenkeelError('conflict', message);
    }
    return { revision, ...shown, token };
  },
});

const list = defineRead({
  role: 'admin',
  name: 'security.token.list',
  summary: 'Returns the tokens by name, without secrets or hashes',
  params: {},
  answer: { items: z.array(tokenItem).describe('the tokens that are not revoked') },
  http: { verb: 'GET', path: '/security/tokens' },
  handler({ node, clock }) {
    const rows = [...node.state.tokens.values()].filter(({ revoked }) => !revoked);
    rows.sort((a, b) => compareStrings(a.name, b.name));
    const nowMs = clock.wallNow();
    // The schema drops every field that it does not name.
    return {
      items: rows.map((row) => tokenItem.parse({ ...row, expired: (row.expiresAtMs ?? Infinity) <= nowMs })),
    };
  },
});

const revoke = defineWrite({
  role: 'admin',
  name: 'security.token.revoke',
  summary: 'Revokes a token, and closes its connections on every node within a second',
  params: { name },
  answer: {},
  http: { verb: 'DELETE', path: '/security/tokens/{name}' },
  async handler(context, params) {
    const { revision } = await context.propose({ type: 'revokeToken', name: params.name });
    return { revision };
  },
});

const whoami = defineRead({
  role: 'view',
  name: 'security.whoami',
  summary: 'Returns who the caller is, what it may do, and who answers',
  params: {},
  answer: {
    principal: z.string().nullable().describe('the name of the caller; `null` without credentials'),
    role: z.enum(OPERATOR_ROLES).describe('its role; `admin` if the node asks for no credentials'),
    limited: z
      .array(
        z.object({
          role: z.string().describe('the role'),
          resources: z.array(z.string()).describe('their keys, and prefixes that end in `*`'),
        }),
      )
      .optional()
      .describe('its roles that hold only for some resources; `role` may be one of them'),
    scope: z
      .array(z.string())
      .optional()
      .describe('present if its lists and health show only these resources'),
    authMode: z.enum(AUTH_MODES).describe('the `--auth` of this node'),
    nodeId: z.string().describe('the id of this node'),
    clusterId: z.string().describe('the id of the cluster'),
    file: z.string().nullable().describe('the cluster file that `evenkeel console` shows; `null` on a node'),
  },
  http: { verb: 'GET', path: '/security/whoami' },
  handler: ({ node, principal, authorization, authMode, scope }) => ({
    principal,
    role: OPERATOR_ROLES.findLast((each) => hasRole(authorization.principal, each)) ?? 'admin',
    ...(authorization.principal?.limited && { limited: authorization.principal.limited }),
    ...(scope.resources && { scope: scope.resources }),
    authMode,
    nodeId: node.nodeId,
    clusterId: node.clusterId,
    file: node.file ?? null,
  }),
});

export const SECURITY_METHODS = [create, list, revoke, whoami];
