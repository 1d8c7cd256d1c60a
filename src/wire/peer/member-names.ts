import type { MemberId } from '../../../raft/index.ts';
import type { Certificate } from '../../platform/net/net.ts';

/** Reads from a certificate which member of this cluster owns it. */
export class MemberNames {
  readonly #prefix: string;
  readonly #dnsNames: ReadonlyMap<MemberId, string>;

  /** @param dnsNames - in lower case, by member, for certificates without an `evenkeel:` URI. */
  constructor(clusterId: string, dnsNames: ReadonlyMap<MemberId, string>) {
    this.#prefix = `evenkeel://${clusterId}/member/`;
    this.#dnsNames = dnsNames;
  }

  /** Returns the members that a certificate names. A wildcard names nobody. */
  membersOf({ uris, dnsNames }: Certificate): MemberId[] {
    // If a certificate has an `evenkeel:` URI, its DNS names are ignored. The certificate of a broker, or of
    // another cluster's member, may have the DNS name of the same machine.
    if (uris.some((uri) => uri.startsWith('evenkeel:')))
      return uris.filter((uri) => uri.startsWith(this.#prefix)).map((uri) => uri.slice(this.#prefix.length));
    const names = new Set(dnsNames.map((name) => name.toLowerCase()));
    return [...this.#dnsNames].filter(([, name]) => names.has(name)).map(([member]) => member);
  }

  /**
   * Checks that a certificate names exactly one member, and the expected one if that is given.
   * @returns what is wrong, in words that follow "the certificate", or null
   */
  problem(certificate: Certificate, expected?: MemberId): string | null {
    const members = this.membersOf(certificate);
    if (members.length > 1) return `names ${members.join(' and ')}: give each member its own`;
    if (members.length === 0) {
      const names = certificate.uris.length > 0 ? certificate.uris : certificate.dnsNames;
      return `names ${names.join(', ') || 'nobody'}, not ${this.#prefix}${expected ?? '<id>'}`;
    }
    return expected === undefined || members[0] === expected
      ? null
      : `names member ${members[0]}, not ${expected}`;
  }
}
