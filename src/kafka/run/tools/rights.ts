// The ACLs that each call of Kafka's tools needs. Kafka's refusal says only whether it concerns the cluster or a topic.

export interface Call {
  readonly tool: string;
  readonly args: readonly string[];
}

/** The operations that a call needs on each kind of resource, as `kafka-acls --operation` spells them. */
interface Rights {
  readonly cluster?: string;
  readonly topic?: string;
}

const REFUSAL = /authorization|not authorized|needs \w+ permission/i;

/** Returns which ACL the user lacks, or `undefined` if the call has failed for another reason. */
export function missingRight(call: Call, reason: string): string | undefined {
  return REFUSAL.test(reason) ? neededRights(call, reason) : undefined;
}

/** Says which ACLs the call needs. Kafka's reason for a refusal narrows them down. */
export function neededRights(call: Call, reason = ''): string {
  const { cluster, topic } = rightsFor(call);
  const isAboutTopic = topic !== undefined && /Topic ?authorization|access topics/i.test(reason);
  const isAboutCluster = cluster !== undefined && /Cluster ?authorization|needs \w+ permission/i.test(reason);
  const needed = [
    ...(cluster === undefined || isAboutTopic ? [] : [`${cluster} on the cluster`]),
    ...(topic === undefined || isAboutCluster ? [] : [`${topic} on the topics`]),
  ];
  return `The user of --command-config needs the ACLs for ${needed.join(', and ') || 'the cluster and the topics'}`;
}

function rightsFor({ tool, args }: Call): Rights {
  const has = (word: string): boolean => args.includes(word);
  switch (tool) {
    case 'kafka-topics':
      if (has('--create')) return { topic: 'Create' };
      return { topic: has('--alter') ? 'Alter' : 'Describe and DescribeConfigs' };
    case 'kafka-configs':
      if (!has('--alter')) return { cluster: 'DescribeConfigs' };
      return args[args.indexOf('--entity-type') + 1] === 'topics'
        ? { topic: 'AlterConfigs' }
        : { cluster: 'AlterConfigs' };
    case 'kafka-reassign-partitions':
      if (has('--list')) return { cluster: 'Describe' };
      if (has('--verify')) return { cluster: 'AlterConfigs', topic: 'AlterConfigs' };
      return has('--throttle')
        ? { cluster: 'Alter and AlterConfigs', topic: 'AlterConfigs' }
        : { cluster: 'Alter', topic: 'Describe' };
    case 'kafka-leader-election':
      return { cluster: 'Alter' };
    default:
      return { cluster: 'Describe' };
  }
}
