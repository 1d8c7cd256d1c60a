// Holds the stand-in to the forms that the tools of Apache Kafka 4.2.1 print, and the run to its reading of their failures.
import { expect, it } from 'vitest';
import { failureText } from '../../../../src/kafka/run/tools/failures.ts';
import { topic } from '../support/clusters.ts';
import { FakeKafka, FOLLOWER_RATE, LEADER_RATE } from '../support/fake-kafka.ts';
import { ToolCall } from '../support/fake-tools.ts';

const FILE = '--reassignment-json-file request.json';
const START = `kafka-reassign-partitions --execute ${FILE} --throttle 5000`;
const ELECT = 'kafka-leader-election --election-type preferred --path-to-json-file request.json';

/** Calls tools in turn, and returns the result of the last. The file moves a-0 from 1,2 to 3,2, unless `row` says otherwise. */
function called(lines: string[], { row = {}, trouble = null as ToolCall['trouble'], hidden = '' } = {}) {
  const kafka = new FakeKafka([1, 2, 3], topic('a', '1,2'));
  kafka.defaults.set(LEADER_RATE, '10000');
  kafka.hidden.add(hidden);
  const file = JSON.stringify({ partitions: [{ topic: 'a', partition: 0, replicas: [3, 2], ...row }] });
  const calls = lines.map((line) => {
    const [tool = '', ...args] = line.split(' ');
    return Object.assign(new ToolCall(kafka, tool, args, () => file), { trouble }).run();
  });
  return calls.at(-1)!;
}

it.each<[string[], RegExp]>([
  [['kafka-reassign-partitions --list'], /^No partition reassignments found\.\n$/],
  [
    [START, 'kafka-reassign-partitions --list'],
    /^Current partition reassignments:\na-0: replicas: 3,2,1\. adding: 3\. removing: 1\.\n$/,
  ],
  [
    [START, 'kafka-topics --describe'],
    /^Topic: a\tTopicId: \S+\tPartitionCount: 1\tReplicationFactor: \d\tConfigs: \S+replicas=0:1,0:2,\S+replicas=0:3\n\tTopic: a\tPartition: 0\tLeader: 1\tReplicas: 3,2,1\tIsr: 1,2\tAdding Replicas: 3\tRemoving Replicas: 1\tElr: \tLastKnownElr: \n$/,
  ],
  [
    [START, 'kafka-configs --describe --entity-type brokers'],
    new RegExp(
      `broker 3 are:\n.*\n  ${FOLLOWER_RATE}=5000 sensitive=false synonyms=\\{DYNAMIC_BROKER_CONFIG:\\S+=5000\\}\nDefault configs for brokers in the cluster are:\n  \\S+=10000 .*DYNAMIC_DEFAULT_BROKER_CONFIG`,
    ),
  ],
  [
    [START],
    /^Current partition replica assignment\n\n\{"version":1,.*"replicas":\[1,2\].*\n\nSave this .*\nWarning: .*\nThe inter-broker throttle limit was set to 5000 B\/s\nSuccessfully started partition reassignments for a-0\n$/,
  ],
  [
    [START, `kafka-reassign-partitions --cancel ${FILE} --preserve-throttles`],
    /^Successfully cancelled partition reassignments for: a-0\nNone of/,
  ],
  [[START, `kafka-reassign-partitions --cancel ${FILE}`, 'kafka-topics --describe'], /\tReplicas: 2,1\t/],
  [
    [`kafka-reassign-partitions --verify ${FILE}`],
    /^Status of partition reassignment:\n.* a-0 is completed\.\n\nClearing broker-level throttles on brokers 1,2,3\nClearing topic-level throttles on topics a\n$/,
  ],
  [
    ['kafka-configs --alter --entity-type topics --entity-name a --add-config k=[0:1,0:2]'],
    /^Completed updating config for topic a\.\n$/,
  ],
])('the stand-in answers %j', (lines, form) => {
  expect(called(lines)).toEqual({ isOk: true, stdout: expect.stringMatching(form), stderr: '' });
});

it('a topic that the user may not see is left out without an error, but its log directories list it', () => {
  expect(called(['kafka-topics --describe'], { hidden: 'a' })).toEqual({
    isOk: true,
    stdout: '',
    stderr: '',
  });
  expect(called(['kafka-log-dirs --describe --broker-list 2'], { hidden: 'a' }).stdout).toMatch(
    /^Querying brokers .*\nReceived log directory information from brokers 2\n\{"brokers":\[\{"broker":2,"logDirs":\[\{"partitions":\[\{"partition":"a-0","size":\d+,"offsetLag":0,"isFuture":false\}\],"error":null,"logDir":".*"version":1\}\n$/,
  );
});

it.each<[string[], object, stdout: RegExp, stderr: RegExp, said: RegExp]>([
  [
    [START],
    { row: { topic: 'gone' } },
    /^Error: org\S+UnknownTopicOrPartitionException: .*\njava.util.concurrent.ExecutionException: .*\n\tat .*\nCaused by: /,
    /^$/,
    /^Error: UnknownTopicOrPartitionException: The topic 'gone' does not exist/,
  ],
  [
    ['kafka-configs --describe --entity-type brokers'],
    { trouble: 'unfenced broker' },
    /broker 3 are:\n$/,
    /^Error while executing config command with args '.*'\njava.util.concurrent.TimeoutException\n\tat /,
    /^TimeoutException\. Probably a broker has just died/,
  ],
  [
    ['kafka-reassign-partitions --list'],
    { trouble: 'no properties' },
    /^Error: admin.client\njava.nio.file.NoSuchFileException: /,
    /^$/,
    /NoSuchFileException: admin.client\. Check the path of --command-config/,
  ],
  [
    ['kafka-reassign-partitions --list'],
    { trouble: 'wrong password' },
    /^Error: org\S+SaslAuthenticationException: /,
    /^\[.*\] ERROR \[AdminClient/,
    /Invalid username or password\. Check the user and the password/,
  ],
  [
    [ELECT],
    { row: { topic: 'gone' } },
    /^Error completing leader election \(PREFERRED\) for partition: gone-0: org\S+: No such topic/,
    /^1 replica\(s\) could not be elected\norg\S+AdminCommandFailedException/,
    /gone-0: UnknownTopicOrPartitionException/,
  ],
  [
    [START, START],
    {},
    /^Cannot execute because there is an existing partition assignment\. {2}Use --additional/,
    /^$/,
    /^Cannot execute because/,
  ],
  [
    [START],
    { row: { replicas: [9] } },
    /^Error: Unknown broker id 9\norg\S+AdminCommandFailedException: /,
    /^$/,
    /^Error: Unknown broker id 9$/,
  ],
  [
    ['kafka-topics --describe --topic no[.]such'],
    {},
    /^Error while executing topic command : Topic 'no\[\.\]such' does not exist as expected\n$/,
    /^\[.*\] ERROR java.lang.IllegalArgumentException/,
    /does not exist as expected$/,
  ],
])('the stand-in fails %j with %j', (lines, how, stdout, stderr, said) => {
  const result = called(lines, how);
  expect(result).toEqual({
    isOk: false,
    stdout: expect.stringMatching(stdout),
    stderr: expect.stringMatching(stderr),
  });
  expect(failureText(result, { tool: 'kafka-topics', args: [] }, true)).toMatch(said);
});
