/** A fenced block of a page. CONTRIBUTING.md explains the languages and the comments above a block. */
export interface Block {
  readonly language: string;
  readonly text: string;
  /** The name under which the commands of the page find this block. */
  readonly file: string | null;
  readonly mayRun: boolean;
}

export interface Command {
  readonly line: string;
  /** Both outputs as the page shows them; null if it shows none. */
  readonly output: string | null;
  readonly exitCode: number;
  /** It does not end by itself. Its output is its first line on stdout. */
  readonly staysRunning: boolean;
}

const BLOCK = /^(?: *<!-- (file|not run): (.+) -->\n+)?( *)```(\w*)\n([^]*?)^ *```$/gm;

export function blocksOf(page: string): Block[] {
  return Array.from(page.matchAll(BLOCK), ([, mark, value = '', indent, language = '', text = '']) => ({
    language,
    text: text.replaceAll(new RegExp(`^${indent}`, 'gm'), ''),
    file: mark === 'file' ? value : null,
    mayRun: mark !== 'not run',
  }));
}

/** Returns a page without its blocks. */
export const proseOf = (page: string): string => page.replaceAll(BLOCK, '');

export function commandsOf({ language, text }: Block): Command[] {
  const joined = text.replaceAll(/\\\n */g, '');
  if (language === 'sh') return (joined.match(/^[^#\n].*/gm) ?? []).map((line) => command(line, null));
  if (language !== 'console') return [];
  return joined
    .split(/^\$ /m)
    .slice(1)
    .map((part) => {
      const [line = '', ...output] = part.split('\n');
      return command(line, output.join('\n'));
    });
}

function command(line: string, output: string | null): Command {
  const exitCode = Number(/ # .*exits with (\d+)/.exec(line)?.[1] ?? 0);
  return { line, output, exitCode, staysRunning: / # .*until Ctrl-C/.test(line) };
}

/** These install, test, measure or release the project, which a test cannot do from inside. */
export const isProjectTask = ({ line }: Command): boolean =>
  /^(\w+=\S+ )*(npm|npx|git|bash \.ci)\b/.test(line);

/** Whether an output is as shown. `…` stands for any text, or alone on its line for any lines. Columns may shift. */
export function isAsShown(output: string, shown: string): boolean {
  const lines = (text: string): string[] =>
    text
      .trim()
      .split('\n')
      .map((line) => line.trim().replaceAll(/ +/g, ' '));
  const patterns = lines(shown).map((line) =>
    line === '…' ? '(?:.*\n)*' : `${line.replaceAll(/[$()*+.?[\\\]^{|}]/g, '\\$&').replaceAll('…', '.*')}\n`,
  );
  return new RegExp(`^${patterns.join('')}$`).test(`${lines(output).join('\n')}\n`);
}
