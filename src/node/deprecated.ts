import type { LocalNode } from './local-node.ts';

/** What a running node of release 0.0.0 offered under another name. */
export interface DeprecatedNames {
  /** @deprecated Use `node`. */
  readonly plane: LocalNode;
}

export function deprecatedNames(node: LocalNode): DeprecatedNames {
  return { plane: node };
}
