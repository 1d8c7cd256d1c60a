// This file defines the findings of health checks as data. Programs and the console read these findings, and
// never the sentences for people.
import * as z from 'zod';
import { SHARD_CAUSE_CODES, type ShardCause } from '../../placement/model/index.ts';

/** The fields of a finding whose code is the cause of some shards' condition. */
const OF_SHARDS = ['resource', 'shards', 'shard', 'broker', 'forMs', 'error'] as const;

/** The fields of each kind of finding, by its code. Codes and fields are stable across releases. */
export const FACTS = {
  voters_unreached: ['reached', 'voters'],
  no_leader: ['term'],
  member_unreachable: ['member', 'address'],
  member_not_ready: ['member'],
  log_stands_still: ['member', 'forMs'],
  setting_differs: ['member', 'setting', 'value', 'usual'],
  directory_lost: ['member'],
  files_lost: ['member'],
  disk_nearly_full: ['member', 'freeBytes'],
  disk_slow: ['member', 'syncMs'],
  cpu_short: ['member', 'latePercent'],
  state_differs: ['member'],
  state_nearly_full: ['percent'],
  certificate_problem: ['member', 'problem'],
  token_ending: ['token'],
  twin_cluster: ['member', 'address'],
  upgrade_unfinished: ['version'],
  epochs_narrow: ['highest'],
  clock_differs: ['member', 'offsetMs'],
  broker_refused: ['broker'],
  broker_awaited: ['broker'],
  restore_unfinished: ['shards'],
  records_kept: ['broker', 'copies', 'records'],
  copies_lacking: ['resource', 'shards'],
  copies_failed: ['broker', 'copies', 'shard', 'error'],
  copy_losing_ground: ['shard', 'broker', 'leader', 'recordsLeft', 'copiedPerSecond', 'appendedPerSecond'],
  broker_gone: ['broker', 'copies'],
  broker_silent: ['broker', 'forMs'],
  broker_without_lease: ['broker', 'forMs'],
  broker_evicted: ['broker'],
  broker_unresponsive: ['broker'],
  broker_unreachable: ['broker', 'address', 'reason'],
  link_broken: ['from', 'to', 'address', 'reason', 'forMs'],
  broker_disk: ['broker', 'disk'],
  broker_checking: ['broker'],
  broker_disk_low: ['broker', 'freeBytes'],
  broker_disk_full: ['broker'],
  broker_certificate: ['broker', 'problem'],
  broker_stopping: ['broker'],
  broker_cannot_stop: ['broker'],
  broker_over_cap: ['broker', 'copies', 'maxShards'],
  broker_overloaded: ['broker', 'times'],
  follower_slow: ['broker', 'waitMs', 'usualMs'],
  worker_slow: ['broker', 'typicalMs', 'usualMs'],
  worker_fails_more: ['broker', 'requests', 'failed'],
  worker_failing: ['broker', 'error'],
  address_shared: ['broker', 'address'],
  owner_unreachable: ['broker', 'address'],
  requests_fail: ['resource', 'release', 'requests', 'failed'],
  worker_requests_fail: ['broker', 'requests', 'failed'],
  loads_fail: ['resource', 'broker', 'keys', 'error'],
  check_failed: ['broker', 'error'],
  key_load_failed: ['shard', 'broker', 'error'],
  saves_stuck: ['broker', 'shards', 'shard', 'keys', 'key', 'error'],
  alarm_overdue: ['broker', 'key', 'forMs'],
  alarms_fail: ['broker', 'alarms', 'key', 'error'],
  release_crashing: ['resource', 'release', 'broker'],
  rollout_halted: ['resource', 'release'],
  deploy: ['resource', 'release', 'arrived', 'replaced', 'leftMs'],
  release_untried: ['release', 'workers', 'damped'],
  moves_failing: ['shard', 'shards'],
  moves_fail_at: ['broker'],
  placement_paused: [],
  moves_stopped: ['needed'],
  planner_in_trouble: ['error'],
  shards_blocked: ['reason', 'shards'],
  awaits_approval: ['layout', 'moves'],
  zone_policy_broken: ['policy', 'shards', 'shard', 'zone'],
  zone_doubtful: ['broker', 'zone', 'like'],
  id_doubtful: ['broker', 'like'],
  id_claimed_twice: ['broker', 'address', 'forMs'],
  constraints_unmet: ['resource', 'brokersLacking', 'misplaced'],
  ...(Object.fromEntries(SHARD_CAUSE_CODES.map((cause) => [cause, OF_SHARDS])) as Record<
    ShardCause,
    typeof OF_SHARDS
  >),
} as const satisfies Readonly<Record<string, readonly string[]>>;

type Code = keyof typeof FACTS;

export const factSchema = z
  .object({
    code: z.string().describe('a stable code, such as `broker_gone`'),
    fields: z
      .record(z.string(), z.union([z.string(), z.number(), z.null()]))
      .describe('its subject and figures, such as `broker`; `null` where one is not known'),
  })
  .meta({ id: 'Finding' });
export type Fact = z.output<typeof factSchema>;

/** Returns a finding with the fields that its code has. Other properties of `from` are left out. */
export function fact<C extends Code>(
  code: C,
  from: Readonly<Partial<Record<(typeof FACTS)[C][number], string | number | null | undefined>>>,
): Fact {
  const names: readonly (typeof FACTS)[C][number][] = FACTS[code];
  return { code, fields: Object.fromEntries(names.map((name) => [name, from[name] ?? null])) };
}
