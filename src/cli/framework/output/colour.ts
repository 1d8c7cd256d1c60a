/** What a colour says about a word. */
export type Tone = 'good' | 'warning' | 'bad';

// Text carries marks until it is printed, because printing escapes every control character. The marks are Unicode
// noncharacters, which are reserved for such use inside a program.
const MARKS: Readonly<Record<Tone, string>> = { good: '\ufdd0', warning: '\ufdd1', bad: '\ufdd2' };
const END = '\ufdd3';
const SGR: Readonly<Record<string, number>> = {
  [MARKS.good]: 32,
  [MARKS.warning]: 33,
  [MARKS.bad]: 31,
  [END]: 39,
};

/** Marks a part of a view's text, so that `painted` colours it later. */
export function paint(tone: Tone | null, text: string): string {
  return tone === null ? text : `${MARKS[tone]}${text}${END}`;
}

/** Turns the marks into colours, or removes them. */
export function painted(text: string, colour: boolean): string {
  return text.replace(/[\ufdd0-\ufdd3]/g, (mark) => (colour ? `\u001b[${SGR[mark]}m` : ''));
}

/** Whether standard output gets colours (https://no-color.org). */
export function hasColour(output: {
  readonly terminal: boolean;
  readonly env: Readonly<Record<string, string | undefined>>;
}): boolean {
  return output.terminal && (output.env['NO_COLOR'] ?? '') === '';
}
