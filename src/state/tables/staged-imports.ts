import type { StateHash } from '../hash/hash.ts';
import { hashStagedPart } from '../hash/rows.ts';
import { Table } from './table.ts';
import type { StagedImport, StagedPart } from '../types.ts';

/** The most imports that may be staged at once. One more drops the oldest. */
export const MAX_STAGED_IMPORTS = 4;

/** An import is dropped when it gets no part for this long, in cluster time. */
export const IMPORT_EXPIRY_MS = 60 * 60 * 1_000;

export type ImportPart = Omit<StagedPart, 'firstIndex' | 'stagedAtMs'>;

interface Import {
  readonly firstIndex: number;
  readonly parts: Set<number>;
  rows: number;
  lastPartAtMs: number;
}

/** The parts of imports that are not committed yet. They belong to the state, but readers do not see their rows. */
export class StagedImports {
  readonly #parts: Table<string, StagedPart>;
  /** The staged imports, keyed by id. */
  readonly #imports = new Map<string, Import>();

  constructor(hash: StateHash) {
    this.#parts = new Table<string, StagedPart>(hash, hashStagedPart);
  }

  get parts(): ReadonlyMap<string, StagedPart> {
    return this.#parts.rows;
  }

  /** The size of all parts in a snapshot. */
  get bytes(): number {
    return this.#parts.bytes;
  }

  /** Returns the imports, the oldest first. */
  list(): StagedImport[] {
    return [...this.#imports]
      .map(([importId, { parts, ...rest }]) => ({ importId, ...rest, parts: parts.size }))
      .sort((a, b) => a.firstIndex - b.firstIndex);
  }

  has(importId: string): boolean {
    return this.#imports.has(importId);
  }

  /**
   * Stages a part, and replaces any earlier one with the same number. If there are too many imports, the
   * oldest is dropped.
   */
  stage(part: ImportPart, { index, timeMs }: { index: number; timeMs: number }): void {
    let found = this.#imports.get(part.importId);
    if (found === undefined) {
      const [oldest] = this.list();
      if (oldest !== undefined && this.#imports.size >= MAX_STAGED_IMPORTS) this.drop(oldest.importId);
      found = { firstIndex: index, parts: new Set(), rows: 0, lastPartAtMs: timeMs };
      this.#imports.set(part.importId, found);
    }
    const row = { ...part, firstIndex: found.firstIndex, stagedAtMs: timeMs };
    const replaced = this.#parts.put(partKey(part.importId, part.part), row);
    found.parts.add(part.part);
    found.rows += rowsOf(part) - (replaced === undefined ? 0 : rowsOf(replaced));
    found.lastPartAtMs = Math.max(found.lastPartAtMs, timeMs);
  }

  /** Drops the imports that got no part for `IMPORT_EXPIRY_MS`. */
  expire(nowMs: number): void {
    if (this.#imports.size === 0) return;
    for (const { importId, lastPartAtMs } of this.list()) {
      if (nowMs - lastPartAtMs >= IMPORT_EXPIRY_MS) this.drop(importId);
    }
  }

  /** Returns the parts `0` to `count - 1` of an import, or `null` if one is missing or there are more. */
  collect(importId: string, count: number): readonly ImportPart[] | null {
    if ((this.#imports.get(importId)?.parts.size ?? 0) !== count) return null;
    const found: ImportPart[] = [];
    for (let part = 0; part < count; part++) {
      const row = this.parts.get(partKey(importId, part));
      if (row === undefined) return null;
      found.push(row);
    }
    return found;
  }

  drop(importId: string): void {
    for (const part of this.#imports.get(importId)?.parts ?? []) this.#parts.delete(partKey(importId, part));
    this.#imports.delete(importId);
  }

  /** Loads a part from a snapshot. The oldest import must come first. */
  load({ firstIndex, stagedAtMs, ...part }: StagedPart): void {
    this.stage(part, { index: firstIndex, timeMs: stagedAtMs });
  }
}

function rowsOf({ brokers, resources, assignments }: ImportPart): number {
  return brokers.length + resources.length + assignments.length;
}

function partKey(importId: string, part: number): string {
  return `${part}/${importId}`;
}
