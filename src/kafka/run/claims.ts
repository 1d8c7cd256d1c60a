import { z } from 'zod';
import { Paste } from '../input/paste.ts';
import type { Entity } from './admin.ts';
import type { Workspace } from './workspace.ts';

const CLAIM = z.object({
  type: z.enum(['brokers', 'topics']),
  name: z.string(),
  key: z.string(),
  values: z.array(z.string()),
});
const DOCUMENT = z.object({ format: z.literal(1), claims: z.array(CLAIM) });

/** One throttle setting that a run has made, or was about to make. */
export interface Claim extends Entity {
  readonly key: string;
  /** Of a broker: each rate that was set. Of a topic: each `partition:broker` that was added to the list. */
  readonly values: readonly string[];
}

/** The record of a plan's own throttle settings. It outlasts the process, so that a later run can remove them. */
export class Claims {
  readonly #workspace: Workspace;
  readonly #claims = new Map<string, Omit<Claim, 'values'> & { readonly values: Set<string> }>();

  /** @throws EvenkeelError `invalid_argument` if the record is damaged */
  constructor(workspace: Workspace) {
    this.#workspace = workspace;
    const stored = workspace.readClaims();
    if (stored === null) return;
    const paste = new Paste(stored.text, stored.source);
    const { claims } = paste.checked(DOCUMENT, paste.documents('claims')[0]?.value ?? {}, 'throttle JSON');
    this.#merge(claims);
  }

  get all(): Claim[] {
    return [...this.#claims.values()].map((claim) => ({ ...claim, values: [...claim.values] }));
  }

  get isEmpty(): boolean {
    return this.#claims.size === 0;
  }

  /** Returns `undefined` for a setting that is not claimed. */
  valuesOf(setting: Omit<Claim, 'values'>): ReadonlySet<string> | undefined {
    return this.#claims.get(idOf(setting))?.values;
  }

  /** Call it before the settings are made. */
  async add(claims: readonly Claim[]): Promise<void> {
    this.#merge(claims);
    if (claims.length > 0) await this.#save();
  }

  /** Call it after the settings are gone. */
  async remove(claims: readonly Claim[]): Promise<void> {
    for (const claim of claims) this.#claims.delete(idOf(claim));
    if (claims.length > 0) await this.#save();
  }

  #merge(claims: readonly Claim[]): void {
    for (const { type, name, key, values } of claims) {
      const claim = this.#claims.get(idOf({ type, name, key })) ?? {
        type,
        name,
        key,
        values: new Set<string>(),
      };
      for (const value of values) claim.values.add(value);
      this.#claims.set(idOf(claim), claim);
    }
  }

  #save(): Promise<void> {
    const claims = this.all;
    return this.#workspace.writeClaims(
      claims.length === 0 ? null : `${JSON.stringify({ format: 1, claims })}\n`,
    );
  }
}

function idOf({ type, name, key }: Omit<Claim, 'values'>): string {
  return `${type}/${name}/${key}`;
}
