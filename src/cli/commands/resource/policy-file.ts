// The key `policy` of the files of `apply`. Its keys and values are those of `placement policy`.
import { isDeepStrictEqual } from 'node:util';
import { policyRow, shownPolicy, type Policy } from '../../../../placement/model/policy.ts';
import type { ListedSetting } from '../../../cluster-file/index.ts';
import { EvenkeelError } from '../../../errors.ts';
import type { Session } from '../../framework/cluster-command.ts';
import { unlessDenied } from '../../framework/denied.ts';
import { parseSetting, settingText } from '../placement/policy-settings.ts';

/** A key of the policy that differs from the file. */
export interface PolicyChange {
  readonly key: string;
  readonly before: unknown;
  readonly after: unknown;
}

/** What `apply` would do to the policy. */
export interface PolicyPlan {
  readonly changes: readonly PolicyChange[];
  /** The parameters of `placement.policy.set`. */
  readonly params: Readonly<Record<string, unknown>>;
}

export const NO_POLICY_PLAN: PolicyPlan = { changes: [], params: {} };

/** Returns the keys and values as the API takes them. Throws `invalid_argument` with the place of the first problem. */
export function readSettings(listed: readonly ListedSetting[]): Map<string, unknown> {
  const values = new Map<string, unknown>();
  const places = new Map<string, ListedSetting['at']>();
  for (const setting of listed) {
    const [key, value] = readSetting(setting);
    const first = places.get(key);
    if (first !== undefined)
      throw invalid(setting, `${setting.name} is also set at ${first()}: leave one of them out`);
    // The next run would otherwise end a pause that an operator has begun in an incident.
    if (key === 'paused')
      throw invalid(
        setting,
        'paused does not belong in a file: leave it out, and use `placement pause` and `placement resume`',
      );
    places.set(key, setting.at);
    values.set(key, value);
  }
  return values;
}

/** Compares the settings with the cluster's policy, which needs only the role `view`. */
export async function planPolicy(
  { client }: Session,
  wanted: ReadonlyMap<string, unknown>,
): Promise<PolicyPlan> {
  if (wanted.size === 0) return NO_POLICY_PLAN;
  const answer = await client.call('placement.policy.get');
  const stored = answer.policy;
  const changeOf = (policy: Policy, [key, after]: [string, unknown]): PolicyChange[] => {
    const before: unknown = Reflect.get(policy, key) ?? null;
    return isDeepStrictEqual(before, after) ? [] : [{ key, before, after }];
  };
  const direct = [...wanted].flatMap((setting) => changeOf(shownPolicy(answer), setting));
  // An unset key can follow another one, as `ephemeralSettle` follows `settle`. It must be set if it would leave its value.
  const next = shownPolicy({ policy: { ...stored, ...patchOf(direct) } });
  const changes = [...direct, ...[...wanted].flatMap((setting) => changeOf(next, setting))];
  if (changes.length === 0) return NO_POLICY_PLAN;
  const params = { ...patchOf(changes), expectedRevision: answer.policyRevision };
  // Only an admin may have the cluster check the change. Anybody else still learns what differs.
  await client.call('placement.policy.set', { ...params, dryRun: true }).catch(unlessDenied);
  return { changes, params };
}

/** Returns `set the policy: restoreAfter 5m -> 10m`. */
export function policyChangeText({ key, before, after }: PolicyChange): string {
  const [name, from] = settingText(key, before);
  return `set the policy: ${name} ${from} -> ${settingText(key, after)[1]}`;
}

/** Returns the policy in force as a file has it, without the pause. It names unset zones too, or their drift would go unseen. */
export function policyForFile(policy: Policy): Record<string, unknown> {
  const { paused: _paused, ...settings } = policyRow(shownPolicy({ policy }));
  return Object.fromEntries(
    Object.entries({ ...settings, leaderZones: settings.leaderZones ?? null }).map(([key, value]) =>
      key.endsWith('Ms') ? settingText(key, value) : [key, value],
    ),
  );
}

function patchOf(changes: readonly PolicyChange[]): Record<string, unknown> {
  return Object.fromEntries(changes.map(({ key, after }) => [key, after]));
}

function readSetting(setting: ListedSetting): [string, unknown] {
  const { name, value } = setting;
  const isList = Array.isArray(value);
  try {
    const [key, parsed] = parseSetting(`${name}=${isList ? value.join() : String(value)}`);
    // A list keeps its items, since a zone may be called `any` or `null`.
    return [key, isList && key === 'leaderZones' ? (value.length === 0 ? null : value) : parsed];
  } catch (error) {
    throw error instanceof EvenkeelError ? invalid(setting, error.message) : error;
  }
}

function invalid({ at }: ListedSetting, message: string): EvenkeelError {
  return new EvenkeelError('invalid_argument', `${at()}: ${message}`);
}
