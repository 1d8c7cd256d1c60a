import { CallFailure } from '../call-failure.ts';
import type { ClientOptions, KafkaClient } from '../client.ts';
import { doWithout, type ListingName } from '../listings.ts';
import { readAccess } from './access/access.ts';
import { DirectAdmin } from './admin.ts';
import { Brokers } from './brokers.ts';
import { socketsWith, type Transport } from './connections.ts';
import { brokersText, configsText, logDirsText, reassignmentsIn, topicsText } from './listings.ts';
import { writeTopic } from './topics.ts';

const LISTERS: Record<ListingName, (brokers: Brokers) => Promise<string>> = {
  topics: async (brokers) => topicsText(brokers, null, await reassignmentsIn(brokers)),
  brokers: brokersText,
  logDirs: (brokers) => logDirsText(brokers, {}),
  configs: configsText,
};

/**
 * Returns a client that speaks Kafka's protocol. It connects at its first call.
 * @throws EvenkeelError `invalid_argument`, `limit_exceeded` or `not_found` if it cannot use `--command-config`
 */
export async function directClient(options: ClientOptions): Promise<KafkaClient> {
  return clientOver(socketsWith(await readAccess(options.commandConfig)), options);
}

export function clientOver(transport: Transport, options: ClientOptions): KafkaClient {
  const brokers = new Brokers(transport, options);
  return {
    async list(wanted, mayHaveNoTopic) {
      const texts = new Map<ListingName, string>();
      for (const name of wanted) {
        try {
          const text = await LISTERS[name](brokers);
          if (text !== '') texts.set(name, text);
          else if (!mayHaveNoTopic)
            throw new CallFailure(
              'describing the topics',
              'the cluster has none, or none that the user may describe',
            );
        } catch (error) {
          if (!(error instanceof CallFailure)) throw error;
          doWithout(name, error, options.note);
        }
      }
      return texts;
    },
    writeTopic: (name, topic, configs) => writeTopic(brokers, name, topic, configs),
    forRun(saved) {
      brokers.alsoTry(saved);
      const shared = { brokers, clock: options.clock, note: options.note, lastWrite: { atMs: -Infinity } };
      return (workspace, signal) => new DirectAdmin({ ...shared, workspace, signal });
    },
    close: () => transport.close(),
  };
}
