import { describe, expect, it } from 'vitest';
import { readTopics } from '../../../../src/kafka/index.ts';

const read = (text: string) => readTopics(text, 'f');
const rows = (more = '') =>
  `\tTopic: a.b-1\tPartition: 0\tLeader: 2\tReplicas: 2,10\tIsr: 10,2${more}\n\tTopic: a.b-1\tPartition: 1\tLeader: none\tReplicas: 10,0\tIsr: ${more}\n`;
const HEADER =
  'Topic: a.b-1\tTopicId: -x_Y\tPartitionCount: 2\tReplicationFactor: 2\tConfigs: cleanup.policy=compact,delete\n';
const DESCRIBE = HEADER + rows();
const KCAT = `Metadata for all topics (from broker 2: k2:9092/2):
 2 brokers:
  broker 2 at k2:9092 (controller)
  broker 10 at k10:9092
 1 topics:
  topic "a.b-1" with 2 partitions:
    partition 1, leader -1, replicas: 10,0, isrs: , Broker: Leader not available
    partition 0, leader 2, replicas: 2,10, isrs: 10,2
`;
const ids = (...all: number[]) => all.map((id) => ({ id }));
const KCAT_JSON = {
  originating_broker: { id: 2, name: 'k2:9092/2' },
  query: { topic: '*' },
  brokers: ids(2, 10),
  topics: [
    {
      topic: 'a.b-1',
      partitions: [
        { partition: 0, leader: 2, replicas: ids(2, 10), isrs: ids(10, 2) },
        { partition: 1, error: 'Broker: Leader not available', leader: -1, replicas: ids(10, 0), isrs: [] },
      ],
    },
  ],
};
const json = (...lists: number[][]) =>
  JSON.stringify({
    version: 1,
    partitions: lists.map((replicas, partition) => ({
      topic: 'a.b-1',
      partition,
      replicas,
      log_dirs: ['any', 'any'],
    })),
  });
const CURRENT = `Current partition replica assignment\n${json([2, 10], [10, 0])}\n\n`;
const PROPOSED = `Proposed partition reassignment configuration\n${json([0, 2], [2, 0])}\n`;

const WITH_STATE = {
  'describe of 0.10': `Topic:a.b-1\tPartitionCount:2\tReplicationFactor:2\tConfigs:\n${rows().replace('none', '-1')}`,
  'describe of 2.8': DESCRIBE,
  'describe of 4.0': HEADER + rows('\tElr: 0\tLastKnownElr: N/A'),
  'describe of Confluent': HEADER + rows('\tOffline: 0\tObservers: '),
  'describe pasted twice': DESCRIBE + DESCRIBE,
  'kcat -L': KCAT,
  'kcat -L -J': JSON.stringify(KCAT_JSON),
  'kcat -L -J through jq': JSON.stringify(KCAT_JSON, null, 2),
};
const WITHOUT_STATE = { 'reassignment JSON': json([2, 10], [10, 0]), '--generate': CURRENT + PROPOSED };
const LOG = '[2026-01-05 10:00:00,000] WARN [AdminClient] Connection to node -1 failed\n{"level":"info"}\n';
const PASTED: Record<string, (text: string) => string> = {
  'as it is': (text) => text,
  'with one space for a tab': (text) => text.replaceAll('\t', ' '),
  'with no-break spaces for tabs': (text) => text.replaceAll('\t', '\u00a0\u00a0'),
  'with CRLF': (text) => text.replaceAll('\n', '\r\n'),
  'without trailing spaces': (text) => text.replaceAll(/[ \t]+$/gm, ''),
  'with colours': (text) => text.replaceAll('a.b-1', '\u001b[01;31ma.b-1\u001b[m'),
  'among prompts and log lines': (text) => `[me@k ~]$ tool --topic a.b-1\n${LOG}${text}\n${LOG}[me@k ~]$ `,
};

describe('readTopics', () => {
  describe.each(Object.entries(PASTED))('%s', (_how, paste) => {
    it.each(Object.entries({ ...WITH_STATE, ...WITHOUT_STATE }))('reads %s', (format, text) => {
      const state = (leader: number | null, isr: number[]) => (format in WITH_STATE ? { leader, isr } : null);
      expect(read(paste(text)).topics).toEqual([
        {
          name: 'a.b-1',
          id: text.includes('TopicId') ? '-x_Y' : null,
          throttled: new Map(),
          leftAlone: null,
          minInSync: null,
          partitions: [
            { topic: 'a.b-1', partition: 0, replicas: [2, 10], state: state(2, [10, 2]) },
            { topic: 'a.b-1', partition: 1, replicas: [10, 0], state: state(null, []) },
          ],
        },
      ]);
    });
  });

  it('takes the live brokers from kcat', () => {
    expect(read(KCAT).liveBrokers).toEqual([2, 10]);
    expect(read(JSON.stringify(KCAT_JSON)).liveBrokers).toEqual([2, 10]);
  });

  it('says what a listing leaves unknown', () => {
    const codes = (text: string) => read(text).notes.map(({ code }) => code);
    expect(codes(DESCRIBE)).toEqual([]);
    expect(codes(rows())).toEqual(['maybe_cut']);
    expect(codes(CURRENT + PROPOSED)).toEqual(['proposal_ignored', 'maybe_cut']);
    expect(codes(KCAT.replace('leader 2', 'leader 10'))).toEqual(['maybe_reordered']);
  });

  it('leaves a topic alone that is marked for deletion', () => {
    expect(read(HEADER + rows('\tMarkedForDeletion: true')).topics[0]!.leftAlone).toBe('marked for deletion');
  });

  it.each([
    ['nothing', ' \n', 'f is empty'],
    [
      'the error of a tool',
      'Error while executing topic command : Timed out',
      'It has an error: Error while',
    ],
    ['a header alone', HEADER, 'it has 0 of 2 partitions'],
    ['a row that ends in its replicas', DESCRIBE.slice(0, -10), 'line 3 is cut or wrapped'],
    ['a row that ends in its Isr', DESCRIBE.replace('Isr: 10,2', 'Isr: 10,'), 'line 2 is cut or wrapped'],
    ['under-replicated partitions', rows().replace('Isr: 10,2', 'Isr: 2'), 'f is filtered'],
    ['two moments', DESCRIBE + DESCRIBE.replace('2,10', '2,0'), 'a.b-1-0 is listed twice'],
    ['a reassignment on a wrapped line', `${DESCRIBE}Adding Replicas: 0\n`, 'a.b-1-1 is in flight'],
    ['a name that Kafka forbids', DESCRIBE.replaceAll('a.b-1', '$(x)'), 'is not a topic name'],
    ['kcat without its last topic', KCAT.replace('1 topics', '2 topics'), 'it has 1 of 2 topics'],
    [
      'kcat of a missing topic',
      '  topic "t" with 0 partitions: Broker: Unknown topic',
      'Broker: Unknown topic',
    ],
    ['cut JSON', json([1], [2]).slice(0, -9), 'its JSON does not end'],
    ['JSON with a gap', json([1], [2]).replace('"partition":1', '"partition":2'), 'lacks 1'],
    ['a replica twice', json([1, 1]), 'has a replica twice'],
    ['no replicas', json([]), 'has no replicas'],
    ['an election file', '{"partitions":[{"topic":"t","partition":0}]}', 'partitions[0].replicas'],
    ['a proposal alone', PROPOSED, 'only the proposal'],
    [
      'the output of --execute',
      `${CURRENT}Save this to use as the option during rollback`,
      'output of --execute',
    ],
    [
      'rpk',
      'PARTITION  LEADER  EPOCH  REPLICAS  LOG-START-OFFSET\n0  2  1  [0 1 2]  0',
      'hides the preferred leader',
    ],
    ['a list of brokers', 'k:9092 (id: 1 rack: a) -> (\n)', 'it is for --brokers'],
  ])('refuses %s', (_what, text, message) => {
    expect(() => read(text)).toThrow(message);
  });
});
