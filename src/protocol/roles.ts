/** The roles of operators, the weakest first. Each includes those before it (docs/security.md). */
export const OPERATOR_ROLES = ['view', 'operate', 'admin'] as const;
export type OperatorRole = (typeof OPERATOR_ROLES)[number];

/** What a principal may do. `broker:<id>` acts as that broker, and includes no operator's role. */
export type Role = OperatorRole | `broker:${string}`;
