import { expect, test } from 'vitest';
import { unknownVariables } from '../../../../src/platform/process/variables.ts';

const KNOWN = ['EVENKEEL_TLS_DIR', 'EVENKEEL_CA', 'EVENKEEL_ENDPOINTS'];

test.each([
  ['EVENKEEL_TLSDIR', ['EVENKEEL_TLS_DIR']],
  ['evenkeel_tls_dir', ['EVENKEEL_TLS_DIR']],
  ['EVENKEEL_ENDPOINT', ['EVENKEEL_ENDPOINTS']],
  ['EVENKEEL_CA_FILE', ['EVENKEEL_CA']],
  ['EVENKEEL_COLOUR', []],
])('%s is unknown, and may mean %j', (name, meant) => {
  expect(unknownVariables({ [name]: 'x' }, KNOWN)).toEqual([{ name, meant }]);
});

test('known variables, those of other programs and the service links of Kubernetes are not reported', () => {
  const names = [
    ...KNOWN,
    'PATH',
    'EVENKEEL_PORT',
    'EVENKEEL_PORT_7401_TCP_ADDR',
    'EVENKEEL_PEERS_SERVICE_HOST',
  ];
  expect(unknownVariables(Object.fromEntries(names.map((name) => [name, 'x'])), KNOWN)).toEqual([]);
});
