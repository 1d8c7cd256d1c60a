import * as z from 'zod';
import { factSchema, type Fact } from './facts.ts';

/**
 * What it means that a check fails, the worst first.
 *
 * - `outage`: clients are affected now
 * - `risk`: clients are served, but records or the next failure are not covered
 * - `planned`: work that an operator has asked for is under way, or waits
 */
const SEVERITIES = ['outage', 'risk', 'planned'] as const;

interface CheckRow {
  readonly severity: (typeof SEVERITIES)[number];
  /** The name of a page in `docs/guides/`. */
  readonly guide: string;
  /** A read-only command that shows more about the problem. */
  readonly command: string;
}

/** The most findings of one check in an answer. */
const MAX_FACTS = 20;

const STATUS = 'evenkeel cluster status';
const SHARDS = 'evenkeel shard list --unhealthy';
const BROKERS = 'evenkeel broker list';
const PLACEMENT = 'evenkeel placement status';
const PLAN = 'evenkeel placement plan';

/** Every check of `cluster health`. */
export const CHECKS = {
  // This check appears only for limited credentials.
  scope: { severity: 'planned', guide: 'secure', command: 'evenkeel resource list' },
  // These checks are about the nodes.
  leader: { severity: 'outage', guide: 'troubleshooting', command: STATUS },
  twins: { severity: 'outage', guide: 'recovery', command: STATUS },
  members: { severity: 'risk', guide: 'deploy', command: STATUS },
  directories: { severity: 'risk', guide: 'backup', command: STATUS },
  disks: { severity: 'risk', guide: 'deploy', command: STATUS },
  cpu: { severity: 'risk', guide: 'deploy', command: STATUS },
  configuration: { severity: 'risk', guide: 'deploy', command: STATUS },
  clocks: { severity: 'risk', guide: 'deploy', command: STATUS },
  hashes: { severity: 'risk', guide: 'troubleshooting', command: STATUS },
  stateSize: { severity: 'risk', guide: 'troubleshooting', command: STATUS },
  certificates: { severity: 'risk', guide: 'secure', command: STATUS },
  tokens: { severity: 'risk', guide: 'secure', command: 'evenkeel security token list' },
  versions: { severity: 'planned', guide: 'upgrade', command: 'evenkeel cluster version' },
  epochs: { severity: 'planned', guide: 'upgrade', command: 'evenkeel cluster epochs' },
  // These checks are about the records.
  history: { severity: 'outage', guide: 'recovery', command: BROKERS },
  restore: { severity: 'outage', guide: 'backup', command: SHARDS },
  kept: { severity: 'risk', guide: 'recovery', command: BROKERS },
  leaders: { severity: 'outage', guide: 'troubleshooting', command: SHARDS },
  appends: { severity: 'outage', guide: 'troubleshooting', command: SHARDS },
  copies: { severity: 'risk', guide: 'brokers', command: SHARDS },
  lag: { severity: 'risk', guide: 'rebalancing', command: SHARDS },
  // These checks are about the brokers.
  brokers: { severity: 'risk', guide: 'brokers', command: BROKERS },
  links: { severity: 'risk', guide: 'troubleshooting', command: BROKERS },
  names: { severity: 'risk', guide: 'troubleshooting', command: BROKERS },
  evicted: { severity: 'risk', guide: 'brokers', command: BROKERS },
  unresponsive: { severity: 'outage', guide: 'brokers', command: BROKERS },
  workers: { severity: 'risk', guide: 'workers', command: BROKERS },
  addresses: { severity: 'outage', guide: 'workers', command: BROKERS },
  crashes: { severity: 'risk', guide: 'workers', command: BROKERS },
  requests: { severity: 'outage', guide: 'workers', command: BROKERS },
  alarms: { severity: 'risk', guide: 'stores', command: BROKERS },
  storage: { severity: 'risk', guide: 'brokers', command: BROKERS },
  space: { severity: 'risk', guide: 'brokers', command: BROKERS },
  stopping: { severity: 'planned', guide: 'brokers', command: BROKERS },
  modes: { severity: 'risk', guide: 'brokers', command: BROKERS },
  settings: { severity: 'risk', guide: 'brokers', command: BROKERS },
  deploy: { severity: 'planned', guide: 'workers', command: BROKERS },
  load: { severity: 'risk', guide: 'load', command: 'evenkeel placement levels --by load' },
  // These checks are about placement.
  moves: { severity: 'risk', guide: 'rebalancing', command: 'evenkeel move list' },
  paused: { severity: 'planned', guide: 'rebalancing', command: PLACEMENT },
  stops: { severity: 'planned', guide: 'rebalancing', command: PLACEMENT },
  placement: { severity: 'risk', guide: 'troubleshooting', command: PLACEMENT },
  zones: { severity: 'risk', guide: 'zones', command: PLAN },
  constraints: { severity: 'risk', guide: 'resources', command: PLAN },
} as const satisfies Readonly<Record<string, CheckRow>>;

export type CheckName = keyof typeof CHECKS;

/** The checks of the replicated state that every cluster has. They are "unknown" while that state may be out of date. */
export const STATE_CHECKS: readonly CheckName[] = [
  'leaders',
  'copies',
  'brokers',
  'moves',
  'paused',
  'placement',
];

/** The result of one check. */
export interface Finding {
  readonly name: CheckName;
  readonly ok: boolean;
  readonly unknown?: true;
  /** Whether the check is a note if it passes. By default it is if it has facts. */
  readonly isNote?: boolean;
  readonly detail: string;
  /** What the check has found, as data. A check that fails has at least one fact, unless it is unknown. */
  readonly facts?: readonly Fact[];
  /** How many shards a failed check is about. */
  readonly shards?: number;
  /** Replaces the severity of the table. */
  readonly severity?: CheckRow['severity'];
  /** Replaces the guide of the table. */
  readonly guide?: string;
  /** Replaces the command of the table. People copy it, so it must hold no free text of a user. */
  readonly command?: string;
}

export const checkSchema = z.object({
  name: z.string().describe('a stable name of the check'),
  ok: z.boolean().describe('whether it passed'),
  unknown: z.literal(true).optional().describe('present if this node cannot tell; `ok` is false then'),
  note: z
    .literal(true)
    .optional()
    .describe('present if it passes, but has found something that an operator should read'),
  detail: z.string().describe('for people: the finding, and what to do'),
  summary: z.string().optional().describe('the same without the path of the guide, if the check fails'),
  findings: z.array(factSchema).optional().describe(`what it has found, as data: at most ${MAX_FACTS}`),
  moreFindings: z.int().min(1).optional().describe('how many further findings there are'),
  shards: z
    .int()
    .min(0)
    .optional()
    .describe('how many shards are affected, if `leaders`, `appends` or `copies` fails'),
  severity: z
    .enum(SEVERITIES)
    .describe(
      'what a failure means: clients are affected (`outage`), they may be soon (`risk`), or work of an operator waits (`planned`)',
    ),
  guide: z.string().describe('the page of the manual that helps, such as `backup` for docs/guides/backup.md'),
  command: z.string().describe('a command line that shows more, or fixes the fault'),
});

/** One check in the answer of `cluster.health`. */
export type HealthCheck = z.output<typeof checkSchema>;

/** Adds the table's row to a finding. The detail of a failed check ends with its guide. */
export function asCheck(finding: Finding): HealthCheck {
  const { name, ok, unknown, isNote, detail, shards, facts = [] } = finding;
  const row = CHECKS[name];
  const guide = finding.guide ?? (unknown ? 'troubleshooting' : row.guide);
  return {
    name,
    ok,
    ...(unknown && { unknown }),
    ...(ok && (isNote ?? facts.length > 0) && { note: true }),
    detail: ok ? detail : `${detail} (docs/guides/${guide}.md)`,
    ...(!ok && { summary: detail }),
    ...(facts.length > 0 && { findings: facts.slice(0, MAX_FACTS) }),
    ...(facts.length > MAX_FACTS && { moreFindings: facts.length - MAX_FACTS }),
    ...(!ok && shards !== undefined && { shards }),
    severity: finding.severity ?? row.severity,
    guide,
    command: finding.command ?? row.command,
  };
}
