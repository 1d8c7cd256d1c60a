// This file asks the user for confirmation before a command destroys something.
import { EvenkeelError } from '../../errors.ts';
import type { CliCommand } from './command.ts';
import type { CliEnvironment } from './environment.ts';

/** One thing that a command is about to do. */
export interface Question {
  /** The action as a phrase that follows the words "This will" in the question. */
  readonly action: string;
  /** Sentences about risks that the command line does not show. `--yes` does not silence them. */
  readonly cautions?: readonly string[];
}

/**
 * Asks one question for all actions on a terminal. The command must be `destructive`.
 *
 * @throws EvenkeelError `refused` if the user does not agree, and `usage` if a script lacks `--yes`
 */
export async function confirm(
  command: CliCommand,
  { ask, note }: CliEnvironment,
  questions: readonly Question[],
): Promise<void> {
  if (questions.length === 0) return;
  const cautions = questions.flatMap((question) => question.cautions ?? []);
  if (command.opts<{ yes?: true }>().yes === true) {
    for (const caution of cautions) note(`warning: ${caution}\n`);
    return;
  }
  const text = questionText(questions);
  if (ask !== null) {
    if (/^y(es)?$/i.test((await ask(`This will ${text}. Continue? [y/N] `)).trim())) return;
    throw new EvenkeelError('refused', 'not confirmed, so nothing was changed');
  }
  throw new EvenkeelError('usage', `this would ${text}: add --yes to confirm`);
}

/**
 * Joins the actions into the phrase that follows "This will", and appends the cautions as further sentences.
 */
export function questionText(questions: readonly Question[]): string {
  const actions = questions.map(({ action }) => action).join(', and ');
  return [actions, ...questions.flatMap(({ cautions = [] }) => cautions)].join('. ');
}
