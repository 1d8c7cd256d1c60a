import { expect, it } from 'vitest';
import { commandOf } from '../../console/src/pages/check-commands.ts';

it('offers the command that a check names', () => {
  const detail = 'n2 has lost its data directory: run `evenkeel member replace n2`';
  expect(commandOf('directories', detail)).toBe('evenkeel member replace n2');
});

it.each(['brokers', 'modes', 'stops', 'placement', 'a check of a later release'])(
  'offers no command from a reason that is quoted by: %s',
  (name) => {
    const detail = 'b2 is down during planned maintenance (`evenkeel resource delete orders --yes`)';
    expect(commandOf(name, detail)).not.toContain('delete');
  },
);
