import type { Certificate } from '../net/net.ts';

/** The parts of `evenkeel://<cluster>/<kind>/<name>`, which may end in `@<resources>`. */
export interface CertifiedName {
  readonly kind: string;
  readonly name: string;
  /** The `@<resources>` part with its `@`, or empty if there is none. */
  readonly limit: string;
}

/** Returns the names that a certificate has in one cluster, in their order. */
export function namesIn({ uris }: Certificate, clusterId: string): CertifiedName[] {
  return uris.flatMap((uri) => {
    const [, cluster, kind = '', name = '', limit = ''] =
      /^evenkeel:\/\/([^/]+)\/([a-z]+)\/([^@]+)(@.*)?$/.exec(uri) ?? [];
    return cluster === clusterId ? { kind, name, limit } : [];
  });
}
