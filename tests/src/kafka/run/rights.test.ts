import { expect, it } from 'vitest';
import { failureText } from '../../../../src/kafka/run/tools/failures.ts';
import { missingRight } from '../../../../src/kafka/run/tools/rights.ts';

const CLUSTER = 'ClusterAuthorizationException: Cluster authorization failed.';
const TOPIC = 'TopicAuthorizationException: Topic authorization failed.';

it.each([
  ['kafka-reassign-partitions --list', CLUSTER, 'Describe on the cluster'],
  ['kafka-reassign-partitions --execute', CLUSTER, 'Alter on the cluster'],
  ['kafka-reassign-partitions --execute --throttle 1', TOPIC, 'AlterConfigs on the topics'],
  ['kafka-configs --describe --entity-type brokers', CLUSTER, 'DescribeConfigs on the cluster'],
  ['kafka-configs --alter --entity-type brokers', CLUSTER, 'AlterConfigs on the cluster'],
  ['kafka-configs --alter --entity-type topics', TOPIC, 'AlterConfigs on the topics'],
  ['kafka-topics --describe', TOPIC, 'Describe and DescribeConfigs on the topics'],
  ['kafka-leader-election --election-type preferred', CLUSTER, 'Alter on the cluster'],
])('a refusal of %s names the missing right', (command, reason, right) => {
  const [tool, ...args] = command.split(' ');
  expect(missingRight({ tool: tool!, args }, reason)).toBe(
    `The user of --command-config needs the ACLs for ${right}`,
  );
});

it('another failure names no right', () => {
  expect(missingRight({ tool: 'kafka-topics', args: [] }, 'TimeoutException')).toBeUndefined();
});

it("a KRaft controller's refusal names the right, and reads the same each time", () => {
  const refusal = (hash: string) => {
    const dump = `Request(processor=0, session=Session@${hash}, ${'buffer=HeapByteBuffer[pos=64], '.repeat(20)}envelope=None)`;
    const stdout = `Error reassigning partition(s):\norders-0: Request ${dump} needs ALTER permission.\n`;
    return failureText(
      { isOk: false, stdout, stderr: '' },
      { tool: 'kafka-reassign-partitions', args: ['--execute'] },
      true,
    );
  };
  expect(refusal('54fd')).toMatch(/orders-0: the request needs ALTER permission.*Alter on the cluster$/);
  expect(refusal('7a01')).toBe(refusal('54fd'));
});
