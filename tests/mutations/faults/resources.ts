import type { Fault } from '../fault.ts';

export const RESOURCES: readonly Fault[] = [
  {
    what: 'a rename keeps generations',
    file: 'src/apply/rename.ts',
    find: 'number), generation }',
    replace: 'number) }',
    tests: ['tests/src/apply/rename.test.ts'],
  },
  {
    what: 'brokers hear that a renamed shard is removed',
    file: 'src/watch/filter.ts',
    find: 'change.renamedTo === undefined && ',
    replace: '',
    tests: ['tests/src/apply/rename.test.ts'],
  },
  {
    what: 'a rename makes a long copy count as stalled',
    file: 'src/control/leader-term.ts',
    find: 'change.shard, change.renamedTo',
    replace: 'change.shard',
    tests: ['tests/src/broker/rename.test.ts'],
  },
  {
    what: 'a new resource takes the id of a renamed one',
    file: 'src/apply/resource.ts',
    find: 'state.keysById.has(id)',
    replace: "id === ''",
    tests: ['tests/src/broker/rename.test.ts'],
  },
  {
    what: 'a broker serves a shard under its old name',
    file: 'src/client/broker-view.ts',
    find: '(row?.name ?? name) === name ? row : undefined',
    replace: 'row',
    tests: ['tests/src/broker/rename.test.ts'],
  },
  {
    what: 'brokers get a renamed shard under its name',
    file: 'src/wire/broker/rows.ts',
    find: '{ shard, name: row.shard }',
    replace: '{}',
    tests: ['tests/src/sim/renames.test.ts'],
  },
  {
    what: 'a file lifts a protection that it does not name',
    file: 'src/command/resource-change.ts',
    find: "key === 'protected' || ",
    replace: '',
    tests: ['tests/src/command/resource-changes.test.ts'],
  },
  {
    what: 'a deletion reaches what the user did not see',
    file: 'src/cli/resource/changes.ts',
    find: 'unchangedSince: revision',
    replace: 'unchangedSince: revision + 1_000',
    tests: ['tests/src/cli/resource/apply.test.ts'],
  },
];
