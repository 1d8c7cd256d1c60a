// Turns the result of a check into what `cluster.health` answers.
import * as z from 'zod';
import { factSchema, type Fact } from './facts.ts';
import { CHECKS, sectionOf, SEVERITIES, VIEWS, type CheckName, type CheckRow } from './table.ts';

/** The most findings of one check in an answer. */
const MAX_FACTS = 20;
const GUIDE = 'health';
const LEVELS = [...SEVERITIES, 'unknown', 'note'] as const;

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
  /** Replaces the title of the table. */
  readonly title?: string;
  /** Replaces the level that follows from the result and the table's severity. */
  readonly level?: (typeof LEVELS)[number];
  /** Replaces the view of the table. */
  readonly view?: CheckRow['view'];
  /** Replaces the command of the table. People copy it, so it must hold no free text of a user. */
  readonly command?: string;
  /** The command that `detail` advises. It must hold no free text of a user either, and never one that loses data. */
  readonly remedy?: string | undefined;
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
  guide: z.string().describe('the page of the manual that helps, such as `health` for docs/guides/health.md'),
  section: z.string().optional().describe('the anchor of its section in that page'),
  command: z.string().describe('a command line that shows more, or fixes the fault'),
  remedy: z
    .string()
    .optional()
    .describe('the command line that `detail` advises, if one can be run as it is'),
  title: z.string().optional().describe('for people: a headline, if the check fails or has a note'),
  level: z
    .enum(LEVELS)
    .optional()
    .describe('how much attention it needs now, if it fails or has a note: a severity, `unknown` or `note`'),
  consoleView: z
    .enum(VIEWS)
    .optional()
    .describe('the view of the console that shows more, if it fails or has a note'),
});

/** One check in the answer of `cluster.health`. */
export type HealthCheck = z.output<typeof checkSchema>;

/** Adds the table's row to a finding. The detail of a failed check ends with its section of the manual. */
export function asCheck(finding: Finding): HealthCheck {
  const { name, ok, unknown, detail, shards, remedy, facts = [] } = finding;
  const row: CheckRow = CHECKS[name];
  const isNote = ok && (finding.isNote ?? facts.length > 0);
  // A node that cannot judge the state has no quorum, or has not caught up with it.
  const section = sectionOf(unknown && shards === undefined && name !== 'scope' ? 'leader' : name);
  return {
    name,
    ok,
    ...(unknown && { unknown }),
    ...(isNote && { note: true }),
    detail: ok ? detail : `${detail} (docs/guides/${GUIDE}.md#${section})`,
    ...(!ok && { summary: detail }),
    ...(facts.length > 0 && { findings: facts.slice(0, MAX_FACTS) }),
    ...(facts.length > MAX_FACTS && { moreFindings: facts.length - MAX_FACTS }),
    ...(!ok && shards !== undefined && { shards }),
    severity: row.severity,
    guide: GUIDE,
    section,
    command: finding.command ?? row.command,
    ...(remedy !== undefined && { remedy }),
    ...((!ok || isNote) && headlineOf(finding, row)),
  };
}

function headlineOf(finding: Finding, row: CheckRow): Pick<HealthCheck, 'title' | 'level' | 'consoleView'> {
  const { ok, unknown, shards } = finding;
  if (unknown && finding.title === undefined)
    return { title: 'The state of the shards is unknown', level: 'unknown', consoleView: 'nodes' };
  const title = finding.title ?? (ok ? row.noteTitle : undefined) ?? row.title;
  const view = finding.view ?? row.view;
  return {
    title: typeof title === 'string' ? title : title(shards ?? 0),
    level: finding.level ?? (unknown ? 'unknown' : ok ? 'note' : row.severity),
    ...(view && { consoleView: view }),
  };
}
