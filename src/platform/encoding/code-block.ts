import { EvenkeelError } from '../../errors.ts';

/**
 * Refuses a text that was copied with its Markdown fence. A parser's own error would not name that cause.
 * @throws EvenkeelError `invalid_argument`
 */
export function refuseCodeBlock(text: string, name: string): void {
  const [, fence] = /^(?:\s*|.*[\r\n]+)(`{3,}|~{3,})[\w \t-]*[\r\n]/.exec(text) ?? [];
  if (fence === undefined) return;
  const message = `${name} is in a Markdown code block: remove the lines with ${fence}`;
  throw new EvenkeelError('invalid_argument', message);
}
