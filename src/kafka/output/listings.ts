// Writes what a cluster has said in the formats of Kafka's tools, so that a plan can be made again from the saved files.
import { UNKNOWN_SETTINGS } from '../input/describe.ts';
import { nameOf, type Listing, type Partition, type Topic } from '../model.ts';

/** A broker as Kafka lists it. */
export interface ListedBroker {
  readonly id: number;
  readonly host: string;
  readonly port: number;
  readonly rack: string | null;
  readonly isFenced: boolean;
  /** Why the broker does not answer, although it is live. */
  readonly error?: string | undefined;
}

/** @param settings The settings of each topic that matter, as `key=value`. */
export function topicsText(
  { topics, eligibleLeaders }: Listing,
  settings: ReadonlyMap<string, readonly string[]>,
): string {
  const header = ({ name, id, partitions }: Topic): string =>
    `Topic: ${name}${id === null ? '' : `\tTopicId: ${id}`}\tPartitionCount: ${partitions.length}\tConfigs: ${settings.get(name)?.join() ?? UNKNOWN_SETTINGS}\n`;
  const line = (row: Partition): string => {
    const { topic, partition, replicas, state, adding, removing = [] } = row;
    const eligible = eligibleLeaders?.get(nameOf(row));
    return (
      `\tTopic: ${topic}\tPartition: ${partition}\tLeader: ${state?.leader ?? 'none'}` +
      `\tReplicas: ${[...replicas, ...removing].join()}\tIsr: ${state?.isr.join() ?? ''}` +
      (adding ? `\tAdding Replicas: ${adding.join()}\tRemoving Replicas: ${removing.join()}` : '') +
      (eligible ? `\tElr: ${eligible.join()}\n` : '\n')
    );
  };
  return topics.map((topic) => header(topic) + topic.partitions.map(line).join('')).join('');
}

export function brokersListing(brokers: readonly ListedBroker[]): string {
  const line = ({ host, port, id, rack, isFenced, error }: ListedBroker): string =>
    `${host}:${port} (id: ${id} rack: ${rack} isFenced: ${isFenced}) -> ${error === undefined ? '()' : `ERROR: ${error}`}\n`;
  return brokers.map(line).join('');
}
