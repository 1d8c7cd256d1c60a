import { z } from 'zod';
import { newerFormat } from '../../../errors.ts';
import { Paste } from '../../input/paste.ts';
import type { Cluster } from '../polls/cluster.ts';
import { entriesOf, idOf, isList, valueOf, type Claim, type Setting } from './settings.ts';
import type { Workspace } from '../directory/workspace.ts';

/**
 * The newest format of the record. Format 2 adds `before`. A release that lacks it would delete a rate that it should
 * restore, so it must refuse the file. Format 3 adds `shared`, which is neither needed nor written: `before` is always given back.
 */
const FORMAT = 3;
const CLAIM = z.object({
  type: z.enum(['brokers', 'topics']),
  name: z.string(),
  key: z.string(),
  values: z.array(z.string()),
  before: z.string().optional(),
});
const RECORD = z.object({ claims: z.array(CLAIM) });

/**
 * The record of the throttle settings that runs of this plan have made. It is kept in a file, so that a later
 * run can undo them.
 */
export class Claims {
  readonly #workspace: Workspace;
  readonly #claims = new Map<string, Omit<Claim, 'values'> & { readonly values: Set<string> }>();

  /**
   * Loads the record from the plan's directory.
   * @throws EvenkeelError `invalid_argument` if the record is damaged, or `newer_format`
   */
  constructor(workspace: Workspace) {
    this.#workspace = workspace;
    const stored = workspace.readClaims();
    if (stored === null) return;
    const paste = new Paste(stored.text, stored.source);
    const document = paste.documents('claims')[0]?.value ?? {};
    const { format } = paste.checked(z.object({ format: z.int().min(1) }), document, 'throttle JSON');
    if (format > FORMAT) throw newerFormat(stored.source, format, FORMAT);
    this.#merge(paste.checked(RECORD, document, 'throttle JSON').claims);
  }

  get all(): Claim[] {
    return [...this.#claims.values()].map((claim) => ({ ...claim, values: [...claim.values] }));
  }

  get isEmpty(): boolean {
    return this.#claims.size === 0;
  }

  /** The topics whose lists of throttled replicas may have entries that this plan added. */
  get topics(): string[] {
    return [...new Set([...this.#claims.values()].filter(isList).map(({ name }) => name))];
  }

  /**
   * Whether the cluster's setting still has a value that this plan set. A rate that an operator has changed
   * since counts as the operator's.
   */
  isInForce(setting: Setting, cluster: Cluster): boolean {
    const value = valueOf(setting, cluster);
    const own = this.#claims.get(idOf(setting))?.values;
    if (value === undefined || own === undefined) return false;
    if (!isList(setting)) return value === null ? own.size > 0 : own.has(value);
    return value === '' || entriesOf(setting, cluster).some((entry) => own.has(entry));
  }

  /** Whether the setting would have another value without this plan. */
  needsUndoing(claim: Claim, cluster: Cluster): boolean {
    return this.isInForce(claim, cluster) && valueOf(claim, cluster) !== claim.before;
  }

  foreignEntries(list: Setting, cluster: Cluster): string[] {
    const own = this.#claims.get(idOf(list))?.values;
    return entriesOf(list, cluster).filter((entry) => own?.has(entry) !== true);
  }

  /**
   * Returns the rate that the broker would have without this plan: `undefined` if none, and `null` if Kafka
   * hides the value.
   */
  foreignRate(rate: Setting, cluster: Cluster): string | null | undefined {
    return this.isInForce(rate, cluster) ? this.#claims.get(idOf(rate))!.before : valueOf(rate, cluster);
  }

  /**
   * Records settings as ours. Call it before the settings are made, so that a crash leaves none unrecorded.
   */
  async add(claims: readonly Claim[]): Promise<void> {
    this.#merge(claims);
    if (claims.length > 0) await this.#save();
  }

  /** Forgets settings. Call it only after they are gone from the cluster. */
  async remove(claims: readonly Claim[]): Promise<void> {
    for (const claim of claims) this.#claims.delete(idOf(claim));
    if (claims.length > 0) await this.#save();
  }

  #merge(claims: readonly Claim[]): void {
    for (const claim of claims) {
      const { type, name, key, before } = claim;
      const values = this.#claims.get(idOf(claim))?.values ?? new Set();
      const added = claim.values.filter((value) => value !== before);
      // A claim that only repeats somebody else's rate adds nothing, and must not overwrite the recorded
      // `before`.
      if (added.length === 0 && values.size > 0) continue;
      for (const value of added) values.add(value);
      this.#claims.set(idOf(claim), { type, name, key, values, before });
    }
  }

  #save(): Promise<void> {
    const claims = this.all;
    const format = claims.some(({ before }) => before !== undefined) ? 2 : 1;
    return this.#workspace.writeClaims(
      claims.length === 0 ? null : `${JSON.stringify({ format, claims })}\n`,
    );
  }
}
