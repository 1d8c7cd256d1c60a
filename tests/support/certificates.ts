import {
  createAuthority,
  issueCertificate,
  type KeyPair,
  type Subject,
} from '../../src/platform/tls/certificate-authority.ts';
import { SILENT_LOGGER, type Logger } from '../../src/platform/logging/logger.ts';
import type { RotatingKeys, TlsKeys } from '../../src/platform/net/net.ts';
import { writePrivateFile } from '../../src/platform/disk/private-file.ts';
import { tlsPathsIn } from '../../src/platform/tls/files.ts';

export type Keys = KeyPair & { readonly ca: string };

export const inDays = (days: number): Date => new Date(Date.now() + days * 86_400_000);

/** A CA of the cluster `test`. */
export class TestAuthority {
  readonly own: KeyPair;

  private constructor(own: KeyPair) {
    this.own = own;
  }

  static async create(): Promise<TestAuthority> {
    return new TestAuthority(await createAuthority({ notBefore: inDays(-100), notAfter: inDays(100) }));
  }

  /** @param name - such as `member/n1`, `broker/b1` or `admin/ann`. */
  async issue(name: string, change: Partial<Subject> = {}): Promise<Keys> {
    const pair = await issueCertificate(this.own, {
      ...{ name, uris: [`evenkeel://test/${name}`], hosts: ['127.0.0.1'] },
      ...{ notBefore: inDays(-1), notAfter: inDays(1) },
      uses: name.startsWith('member/') ? ['serverAuth', 'clientAuth'] : ['clientAuth'],
      ...change,
    });
    return { ...pair, ca: this.own.cert };
  }
}

/** Replaces the given files of a `--tls-dir`, one after the other. */
export function writeKeys(directory: string, keys: Partial<Keys>): void {
  for (const name of ['ca', 'cert', 'key'] as const) {
    const [path, text] = [tlsPathsIn(directory)[name], keys[name]];
    if (text !== undefined) writePrivateFile(path, text);
  }
}

/** Keys in memory. */
export class TestKeys implements RotatingKeys {
  current: TlsKeys;
  readonly #callbacks = new Set<() => void>();

  constructor(current: TlsKeys) {
    this.current = current;
  }

  onDistrust(callback: () => void): () => void {
    this.#callbacks.add(callback);
    return () => void this.#callbacks.delete(callback);
  }

  trustOnly(ca: string): void {
    this.current = { ...this.current, ca };
    for (const callback of this.#callbacks) callback();
  }
}

/** A logger that adds each line, with its fields, to `lines`. */
export function loggerInto(lines: string[]): Logger {
  const note = (fields: object, message: string): void =>
    void lines.push(`${message} ${JSON.stringify(fields)}`);
  return { ...SILENT_LOGGER, info: note, warn: note, error: note, fatal: note };
}
