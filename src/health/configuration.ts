import * as z from 'zod';
import { compareStrings } from '../../placement/model/index.ts';
import { EvenkeelError } from '../errors.ts';
import type { ControlNode } from '../node/index.ts';
import { firstLines } from '../platform/text/lists.ts';
import { fact } from './facts.ts';
import type { Finding } from './check.ts';

/** A rolling restart starts a node at least this often, ms. A difference that outlasts it is no longer being changed. */
const ROLLING_RESTART_MS = 600_000;
const MAX_LINES = 6;

const answerSchema = z.object({ upForMs: z.number(), settings: z.record(z.string(), z.string()) });
type Answer = z.output<typeof answerSchema> & { readonly member: string };

/** One member's value of a setting, which is not the most common value. */
interface Difference {
  readonly member: string;
  readonly setting: string;
  readonly value: string;
  readonly usual: string;
  /** The members that have the usual value. */
  readonly others: readonly string[];
}

/**
 * Returns the check that the members have the same settings. It is listed only while they do not. It passes while a
 * rolling restart may be under way, because the guides wait for health between two nodes.
 */
export async function configurationChecks(node: ControlNode, timeoutMs: number): Promise<Finding[]> {
  const asked = node.raftStatus().members.map(({ id }) => ask(node, id, timeoutMs));
  const answers = (await Promise.all(asked)).flat();
  const differences = Object.keys(answers[0]?.settings ?? {}).flatMap((setting) => compare(answers, setting));
  if (differences.length === 0) return [];
  const ok = answers.some(({ upForMs }) => upForMs < ROLLING_RESTART_MS);
  const lines = differences.map(
    ({ member, setting, value, usual, others }) =>
      `${setting} is ${value} on ${member}, but ${usual} on ${others.join(' and ')}`,
  );
  const text = `${firstLines(lines, MAX_LINES).join('; ')}; give all nodes the same settings`;
  const detail = ok
    ? `Note: ${text}. This check fails once no node has restarted for ${ROLLING_RESTART_MS / 60_000} minutes`
    : text;
  return [
    { name: 'configuration', ok, detail, facts: differences.map((each) => fact('setting_differs', each)) },
  ];
}

/** Returns no answer for a member that cannot be reached. */
async function ask(node: ControlNode, member: string, timeoutMs: number): Promise<Answer[]> {
  try {
    return [{ member, ...answerSchema.parse(await node.askMember(member, 'node.settings', {}, timeoutMs)) }];
  } catch (error) {
    if (error instanceof EvenkeelError) return [];
    throw error;
  }
}

/** A member of another release may not know the setting, and is then left out. */
function compare(answers: readonly Answer[], setting: string): Difference[] {
  const byValue = new Map<string, string[]>();
  for (const { member, settings } of answers) {
    const value = settings[setting];
    if (value !== undefined) byValue.getOrInsert(value, []).push(member);
  }
  const [first, ...rest] = [...byValue].sort(
    ([, a], [, b]) => b.length - a.length || compareStrings(a[0]!, b[0]!),
  );
  const [usual, others] = first!;
  return rest.flatMap(([value, members]) =>
    members.map((member) => ({ member, setting, value, usual, others })),
  );
}
