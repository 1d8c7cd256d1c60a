import type { Fault } from '../fault.ts';

export const CLI: readonly Fault[] = [
  {
    what: 'the size of an import part ignores the JSON around its rows',
    file: 'src/cli/import-export.ts',
    find: 'maxPartBytes - PART_OVERHEAD_BYTES',
    replace: 'maxPartBytes',
    tests: ['tests/src/cli/import-export.test.ts'],
  },
  {
    what: 'a cell with a line break forges a row',
    file: 'src/cli/output.ts',
    find: 'return printable(String(cell));',
    replace: 'return String(cell);',
    tests: ['tests/src/cli/output.test.ts'],
  },
  {
    what: "a label's value cannot contain an equals sign",
    file: 'src/cli/arguments.ts',
    find: '/^([^=]+)=(.*)$/s',
    replace: '/^(.+)=(.*)$/s',
    tests: ['tests/src/cli/commands.test.ts'],
  },
  {
    what: 'a broker whose file says only `draining` stops draining when it returns',
    file: 'src/cluster-file/schema.ts',
    find: "drain: drain ?? lifecycle === 'draining'",
    replace: 'drain: drain ?? false',
    tests: ['tests/src/cluster-file/parse.test.ts'],
  },
  {
    what: 'an export of a shard with a copy out of sync has no time',
    file: 'src/cluster-file/export.ts',
    find: '|| inSync.length < replicas.length',
    replace: '',
    tests: ['tests/src/cluster-file/export.test.ts'],
  },
  {
    what: 'a failed removal is not reported',
    file: 'src/cli/broker-remove.ts',
    find: 'if (!isKept) throw error;',
    replace: 'void isKept;',
    tests: ['tests/src/cli/commands.test.ts'],
  },
  {
    what: 'a comma at the end of the endpoints is an error',
    file: 'src/cli/connection.ts',
    find: "\n    .filter((endpoint) => endpoint !== '')",
    replace: '',
    tests: ['tests/src/cli/commands.test.ts'],
  },
  {
    what: 'a wrong option exits with the code for errors',
    file: 'src/cli/run.ts',
    find: "'usage',",
    replace: "'internal',",
    tests: ['tests/src/cli/commands.test.ts'],
  },
  {
    what: 'an event names a copy in sync twice',
    file: 'src/cluster-file/events.ts',
    find: "if (new Set(inSync).size < inSync.length) throw invalid(name, 'a broker is listed twice');",
    replace: '',
    tests: ['tests/src/cluster-file/events.test.ts', 'tests/src/cluster-file/fields.test.ts'],
  },
];
