import type { Fault } from '../fault.ts';

export const ACCESS: readonly Fault[] = [
  {
    what: 'any secret fits a known token',
    file: 'src/access/token-keeper.ts',
    find: ' || !verifies(row.verifier, token)',
    replace: '',
    tests: ['tests/src/access/matrix.test.ts'],
  },
  {
    what: 'a revoked token keeps its connections',
    file: 'src/access/guard.ts',
    find: 'onLapse(lapse);',
    replace: '',
    tests: ['tests/src/access/guard.test.ts'],
  },
  {
    what: 'a node that is behind does not ask about revocations',
    file: 'src/access/pass.ts',
    find: '!node.raftStatus().ready',
    replace: 'false',
    tests: ['tests/src/access/guard.test.ts'],
  },
  {
    what: 'a broker may register as another',
    file: 'src/wire/broker/roles.ts',
    find: 'return brokerRole(request.broker.id);',
    replace: "return 'broker';",
    tests: ['tests/src/access/limits.test.ts'],
  },
  {
    what: 'a dropped pipeline keeps its quota',
    file: 'src/wire/http/server.ts',
    find: 'closeWithConnection(request, response);',
    replace: '',
    tests: ['tests/src/access/limits.test.ts'],
  },
  {
    what: 'a token in a label is stored',
    file: 'src/command/proposer.ts',
    find: 'containsToken(data)',
    replace: 'false',
    tests: ['tests/src/access/tokens.test.ts'],
  },
  {
    what: 'the order of a map decides who loses a session',
    file: 'src/state/session-shares.ts',
    find: ' || (size === most && owner < payer)',
    replace: '',
    tests: ['tests/src/state/session-shares.test.ts'],
  },
];
