/** The command that shows more, for a finding that names none itself. */
const COMMANDS: readonly (readonly [line: string, checks: readonly string[]])[] = [
  ['evenkeel cluster status', ['leader', 'members', 'directories', 'disks', 'hashes', 'stateSize']],
  ['evenkeel shard list --unhealthy', ['leaders', 'copies', 'appends']],
  ['evenkeel broker list', ['brokers', 'evicted', 'unresponsive', 'storage', 'modes', 'settings']],
  ['evenkeel move list', ['moves']],
  ['evenkeel placement levels --by load', ['load']],
  ['evenkeel placement status', ['paused', 'stops', 'placement']],
  ['evenkeel placement plan', ['approval', 'constraints', 'zones']],
];

/** Only these checks give their own command. Others may quote what somebody has typed, and that must not be offered to copy. */
const NAMING_CHECKS = new Set(['directories']);

/** Returns the command line to offer for a failed check of `cluster health`. */
export function commandOf(name: string, detail: string): string {
  const named = NAMING_CHECKS.has(name) ? /`(evenkeel [\w ./:=-]+)`/.exec(detail)?.[1] : undefined;
  return named ?? COMMANDS.find(([, checks]) => checks.includes(name))?.[0] ?? 'evenkeel cluster health';
}
