import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { mintToken } from '../../../access/index.ts';
import { EvenkeelError } from '../../../errors.ts';
import {
  createAuthority,
  hostsIn,
  issueCertificate,
  type Subject,
  type Validity,
} from '../../../platform/tls/certificate-authority.ts';
import { readPublicFile, writePrivateFile } from '../../../platform/disk/private-file.ts';
import { createSystemRandom } from '../../../platform/random.ts';
import { readTlsFiles, tlsPathsIn } from '../../../platform/tls/files.ts';
import { limitedTo } from './limit.ts';

const YEAR_MS = 365 * 86_400_000;
/** The lifetime of an operator's certificate. It is short, because a certificate cannot be revoked. */
const OPERATOR_LIFE_MS = 30 * 86_400_000;
const CA_LIFE_MS = 10 * YEAR_MS;
/** A certificate is valid from this long ago, for machines whose clocks are behind, ms. */
const BACKDATE_MS = 300_000;
const DEFAULT_CLUSTER_ID = 'evenkeel';

/**
 * The secrets of one cluster, as `security init` lays them out:
 *
 * ```text
 * cluster-id  ca.crt  ca.key  admin.token  admin.verifier
 * member/n1/  ca.crt  tls.crt  tls.key  admin.verifier
 * broker/b1/  ca.crt  tls.crt  tls.key
 * ```
 *
 * The CA and the token are never replaced, even if their secret halves were moved to a safer place.
 */
export class SecurityDirectory {
  readonly caFile: string;
  readonly caKeyFile: string;
  readonly tokenFile: string;
  readonly #path: string;

  constructor(path: string) {
    this.#path = path;
    this.caFile = join(path, 'ca.crt');
    this.caKeyFile = join(path, 'ca.key');
    this.tokenFile = join(path, 'admin.token');
  }

  get clusterId(): string {
    const file = join(this.#path, 'cluster-id');
    if (existsSync(file)) return readPublicFile(file).trim();
    throw new EvenkeelError('not_found', `${this.#path} has no CA: run \`evenkeel security init\` first`);
  }

  /** Makes the CA and the first admin token, unless they exist. */
  async prepare(clusterId?: string): Promise<void> {
    const idFile = join(this.#path, 'cluster-id');
    const verifierFile = join(this.#path, 'admin.verifier');
    if (!existsSync(idFile)) {
      const foreign = [this.caFile, this.caKeyFile, this.tokenFile].find((file) => existsSync(file));
      if (foreign !== undefined)
        throw new EvenkeelError('already_exists', `${foreign} exists: choose another --dir`);
      writePrivateFile(idFile, `${clusterId ?? DEFAULT_CLUSTER_ID}\n`);
    }
    if (clusterId !== undefined && clusterId !== this.clusterId)
      throw new EvenkeelError(
        'wrong_cluster',
        `${this.#path} belongs to cluster ${this.clusterId}: choose another --dir`,
      );
    if (!existsSync(this.caFile)) {
      const { cert, key } = await createAuthority(validFor(CA_LIFE_MS));
      writePrivateFile(this.caKeyFile, key);
      writePrivateFile(this.caFile, cert);
    }
    if (!existsSync(verifierFile)) {
      const { token, verifier } = mintToken(createSystemRandom());
      writePrivateFile(this.tokenFile, `${token}\n`);
      writePrivateFile(verifierFile, `${verifier}\n`);
    }
  }

  /**
   * Returns the directory of one certificate's files.
   * @param name Such as `member/n1`, `broker/b1` or `admin/ann`.
   */
  directoryOf(name: string): string {
    return join(this.#path, name);
  }

  hasMember(id: string): boolean {
    return existsSync(tlsPathsIn(this.directoryOf(`member/${id}`)).cert);
  }

  /** The DNS names and IP addresses in a member's certificate, if it has one. */
  hostsOf(id: string): string[] {
    if (!this.hasMember(id)) return [];
    return hostsIn(readPublicFile(tlsPathsIn(this.directoryOf(`member/${id}`)).cert));
  }

  /** The options of `serve` that secure this member. */
  flagsOf(id: string): string[] {
    const directory = this.directoryOf(`member/${id}`);
    return ['--tls-dir', directory, '--admin-verifier-file', join(directory, 'admin.verifier')];
  }

  /** Writes a member's files. Clients may dial it by these hosts, and by loopback. */
  async issueMember(id: string, hosts: readonly string[] = [], lifeMs = YEAR_MS): Promise<void> {
    const name = `member/${id}`;
    const verifier = readPublicFile(join(this.#path, 'admin.verifier'));
    writePrivateFile(join(this.directoryOf(name), 'admin.verifier'), verifier);
    const all = [...new Set([...hosts, 'localhost', '127.0.0.1', '::1'])];
    await this.#issue({ name, hosts: all, uses: ['serverAuth', 'clientAuth'], ...validFor(lifeMs) });
  }

  /** Writes the files of a broker or operator. Its certificate cannot pass for a node's. */
  issueClient(
    name: string,
    lifeMs = name.startsWith('broker/') ? YEAR_MS : OPERATOR_LIFE_MS,
    limit?: string,
  ): Promise<void> {
    return this.#issue({ name, hosts: [], uses: ['clientAuth'], ...validFor(lifeMs) }, limit);
  }

  /** Writes the files of a broker that also serves TLS. Its certificate names no host, so it cannot pass for a node's. */
  issueServingBroker(name: string, lifeMs = YEAR_MS): Promise<void> {
    return this.#issue({ name, hosts: [], uses: ['serverAuth', 'clientAuth'], ...validFor(lifeMs) });
  }

  async #issue(subject: Omit<Subject, 'uris'>, limit?: string): Promise<void> {
    const uris = [`evenkeel://${this.clusterId}/${limitedTo(subject.name, limit)}`];
    const { cert = '', key = '' } = readTlsFiles({ cert: this.caFile, key: this.caKeyFile });
    const issued = await issueCertificate({ cert, key }, { ...subject, uris });
    const paths = tlsPathsIn(this.directoryOf(subject.name));
    // An existing CA file is kept, since during a change of CA it is a bundle of the old and the new one.
    if (!existsSync(paths.ca)) writePrivateFile(paths.ca, cert);
    writePrivateFile(paths.key, issued.key);
    writePrivateFile(paths.cert, issued.cert);
  }
}

function validFor(lifeMs: number): Validity {
  return { notBefore: new Date(Date.now() - BACKDATE_MS), notAfter: new Date(Date.now() + lifeMs) };
}
