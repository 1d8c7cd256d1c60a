import type { Fault } from '../fault.ts';

export const TLS: readonly Fault[] = [
  {
    what: 'strangers do not take turns',
    file: 'src/platform/read-turns.ts',
    find: '!hasSlice && !this.#take()',
    replace: 'false',
    tests: ['tests/src/platform/ws-listen.test.ts'],
  },
  {
    what: 'a certificate counts without being verified',
    file: 'src/platform/handshake.ts',
    find: 'socket.authorized ? socket.getPeerX509Certificate() : undefined',
    replace: 'socket.getPeerX509Certificate()',
    tests: ['tests/src/platform/ws-listen.test.ts'],
  },
  {
    what: 'sessions are resumed',
    file: 'src/platform/tls.ts',
    find: 'constants.SSL_OP_NO_TICKET',
    replace: '0',
    tests: ['tests/src/platform/ws-listen.test.ts'],
  },
  {
    what: 'a handshake outlives the removal of its CA',
    file: 'src/platform/socket-gate.ts',
    find: 'this.#distrusts += 1;',
    replace: '',
    tests: ['tests/src/platform/ws-listen.test.ts'],
  },
  {
    what: 'a hello may name another member than its certificate',
    file: 'src/wire/peer/acceptor.ts',
    find: 'owner === undefined || owner === memberId',
    replace: 'true',
    tests: ['tests/src/wire/peer/tls.test.ts'],
  },
  {
    what: 'a stranger may send a frame of any size',
    file: 'src/wire/peer/acceptor.ts',
    find: 'limitInput?.(MAX_HELLO_BYTES)',
    replace: 'limitInput?.(Infinity)',
    tests: ['tests/src/wire/peer/tls.test.ts'],
  },
  {
    what: 'a member falls back to plain text although TLS is required',
    file: 'src/wire/peer/tls.ts',
    find: 'isPlain && allowPlain',
    replace: 'isPlain',
    tests: ['tests/src/wire/peer/tls.test.ts'],
  },
  {
    what: 'the roster of a removed member is believed',
    file: 'src/wire/peer/transport.ts',
    find: 'this.#admission.isRemoved(from)',
    replace: 'false',
    tests: ['tests/src/wire/peer/tls.test.ts'],
  },
  {
    what: 'a roster is believed before the log is read',
    file: 'src/wire/peer/transport.ts',
    find: 'tls !== undefined && hasLog',
    replace: 'false',
    tests: ['tests/src/wire/peer/tls.test.ts'],
  },
];
