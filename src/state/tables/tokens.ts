import type { FieldTable, RowOf } from '../../../placement/model/index.ts';

/**
 * The fields of a new token. Its times are in ms since 1970, since cluster time stands still while the
 * cluster is down.
 */
export const tokenFields = {
  id: { type: 'text', meaning: 'the public part of the token' },
  name: { type: 'id', meaning: 'unique among tokens' },
  role: { type: 'text', meaning: 'what its owner may do' },
  verifier: { type: 'text', meaning: 'a salted hash of the token' },
  bootstrap: { type: 'boolean', meaning: "it came from a node's options" },
  createdBy: { type: 'text', meaning: 'the principal that made it' },
  createdAtMs: { type: 'counter', meaning: 'when it was made' },
  expiresAtMs: { type: 'counter', nullable: true, meaning: 'when it expires; `null`: never' },
} as const satisfies FieldTable;

export const tokenRowFields = {
  ...tokenFields,
  lastUsedAtMs: { type: 'counter', nullable: true, meaning: 'about when it was last used; `null`: never' },
  revoked: {
    type: 'boolean',
    meaning: 'a revoked bootstrap token keeps its row, so that no node adds it again',
  },
} as const satisfies FieldTable;

export interface TokenRow extends RowOf<typeof tokenRowFields> {}
