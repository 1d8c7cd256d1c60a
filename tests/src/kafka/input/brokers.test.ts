import { describe, expect, it } from 'vitest';
import { readBrokers } from '../../../../src/kafka/index.ts';

const API_VERSIONS = `WARN Connection to node 7 (k7:9092 (id: 7 rack: c)) could not be established
k1:9092 (id: 1 rack: /dc 1/r(1)) -> (
\tProduce(0): 0 to 9 [usable: 9],
\tFetch(1): UNSUPPORTED
)
[::1]:9092 (id: 2 rack: null isFenced: false) -> (
\tProduce(0): 0 to 9 [usable: 9]
)
`;
const ENDPOINTS = `ID         HOST PORT       RACK STATE      ENDPOINT_TYPE  
1          k1   9092       /dc 1/r(1) unfenced   broker         
2          k2   9092       null unfenced   broker         
`;

describe('readBrokers', () => {
  it.each([
    ['kafka-broker-api-versions', API_VERSIONS],
    ['the same through grep', API_VERSIONS.replaceAll(/^[\t)].*\n/gm, '')],
    ['kafka-cluster list-endpoints', ENDPOINTS.replaceAll('\n', '\r\n')],
  ])('reads %s', (_format, text) => {
    const { live, racks } = readBrokers(text, 'f');
    expect(live).toEqual([1, 2]);
    expect(Object.fromEntries(racks)).toEqual({ 1: '/dc 1/r(1)', 2: null });
  });

  it('knows the rack of a fenced broker, which is not live', () => {
    const { live, racks } = readBrokers(`${ENDPOINTS}3 k3 9092 b fenced broker\n`, 'f');
    expect([live, racks.get(3)]).toEqual([[1, 2], 'b']);
  });

  it.each([
    ['a cut among the APIs', API_VERSIONS.slice(0, -3), 'more brokers may be missing'],
    ['a cut row', `${ENDPOINTS}3 k3 90`, 'line 4 is cut'],
    ['controllers', 'ID HOST PORT RACK ENDPOINT_TYPE\n9 c 9093 null controller', 'lists a controller'],
    ['other text', 'Topic: t', 'is not the output of kafka-broker-api-versions'],
  ])('refuses %s', (_what, text, message) => {
    expect(() => readBrokers(text, 'f')).toThrow(message);
  });
});
