import { basename } from 'node:path';
import type { Disk, FixedFile, KeyValueStore } from '../../../src/platform/disk/disk.ts';

const hex = (key: Uint8Array): string => Buffer.from(key).toString('hex');

/** One directory with one store, in memory. It lists the calls that change something, and a test can delay or fail each. */
export class MemoryDisk implements Disk {
  /** By name, without the directory. */
  readonly files = new Map<string, Uint8Array>();
  /** By the key in hexadecimal. */
  readonly rows = new Map<string, Uint8Array>();
  readonly calls: string[] = [];
  /** Runs before each of these calls, and before `get`. It may wait or throw. */
  before: (call: string) => Promise<void> | void = () => {};

  readonly store: KeyValueStore = {
    get: async (key) => {
      await this.before('get');
      return this.rows.get(hex(key)) ?? null;
    },
    range: async ({ gte, lt, limit }) =>
      [...this.rows]
        .filter(([key]) => key >= hex(gte) && key < hex(lt))
        .sort(([a], [b]) => (a < b ? -1 : 1))
        .slice(0, limit)
        .map(([key, value]) => [Buffer.from(key, 'hex'), value]),
    write: async (operations) => {
      await this.#call('write store');
      for (const each of operations) {
        if (each.type === 'put') this.rows.set(hex(each.key), each.value);
        else this.rows.delete(hex(each.key));
      }
    },
    close: () => this.#call('close store'),
  };

  /** Makes each call of this name reject, until another one is named. */
  fail(name: string, error = new Error(`cannot ${name}`)): void {
    this.before = (call) => (call === name ? Promise.reject(error) : undefined);
  }

  /** The first letter of each key in the store, in order. */
  get letters(): string {
    return [...this.rows.keys()]
      .sort()
      .map((key) => Buffer.from(key, 'hex').toString('latin1', 0, 1))
      .join('');
  }

  async openStore(): Promise<KeyValueStore> {
    await this.#call('open store');
    return this.store;
  }

  checkStore(): Promise<void> {
    return this.#call('check store');
  }

  async makeDirectory(): Promise<void> {}

  async list(): Promise<string[]> {
    return [...this.files.keys()].sort();
  }

  async readFile(path: string): Promise<Uint8Array | null> {
    return this.files.get(basename(path)) ?? null;
  }

  async replaceFile(path: string, data: Uint8Array): Promise<void> {
    await this.#call(`replace ${basename(path)}`);
    this.files.set(basename(path), data);
  }

  async openFixedFile(path: string, sizeBytes: number): Promise<FixedFile> {
    const name = basename(path);
    const bytes = this.files.get(name) ?? new Uint8Array(sizeBytes);
    this.files.set(name, bytes);
    return {
      read: async () => bytes.slice(),
      writeAt: async (offset, data, { sync }) => {
        await this.#call(`${sync ? 'sync' : 'write'} ${name}`);
        bytes.set(data, offset);
      },
      close: () => this.#call(`close ${name}`),
    };
  }

  async freeBytes(): Promise<number | null> {
    return null;
  }

  async usedBytes(): Promise<number> {
    return 0;
  }

  async lock(): Promise<() => Promise<void>> {
    return () => this.#call('unlock');
  }

  async #call(call: string): Promise<void> {
    this.calls.push(call);
    await this.before(call);
  }
}
