import { CallFailure } from '../call-failure.ts';
import type { ClientOptions, KafkaClient, Survey } from '../client.ts';
import { doWithout } from '../listings.ts';
import { DirectAdmin } from './admin.ts';
import { Brokers } from './brokers.ts';
import { patiently } from './calls.ts';
import { socketsWith, type Transport } from './connections.ts';
import { LISTERS } from './survey.ts';
import { writeTopic } from './topics.ts';

/** How long a command that somebody waits for repeats a read, ms. That is enough to try three brokers. */
const PATIENCE_MS = 40_000;

/**
 * Returns a client that speaks Kafka's protocol. It connects at its first call.
 * @throws EvenkeelError `invalid_argument`, `limit_exceeded` or `not_found` if it cannot use `--command-config`
 */
export async function directClient(options: ClientOptions): Promise<KafkaClient> {
  return clientOver(await socketsWith(options), options);
}

export function clientOver(transport: Transport, options: ClientOptions): KafkaClient {
  const brokers = new Brokers(transport, options);
  return {
    async list(wanted, leniency) {
      const survey: Survey = { texts: new Map() };
      for (const name of wanted) {
        const list = (): Promise<void> => LISTERS[name](brokers, survey, { ...options, ...leniency });
        await patiently(list, PATIENCE_MS, { ...options, brokers }).catch((error: unknown) => {
          if (!(error instanceof CallFailure)) throw error;
          doWithout(name, error, options.note);
        });
      }
      return survey;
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
