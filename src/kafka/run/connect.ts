import type { ClientOptions, KafkaClient, Way } from './client.ts';
import { toolClient } from './tools/client.ts';

/**
 * Does the work with a client, and closes that afterwards.
 * @throws EvenkeelError `invalid_argument` or `not_found` if the direct way cannot use `--command-config`
 */
export async function withClient<T>(
  way: Way,
  options: ClientOptions,
  work: (client: KafkaClient) => Promise<T>,
): Promise<T> {
  // The library takes long to load, and commands that plan from files do not need it.
  const client =
    way === 'tools' ? toolClient(options) : await (await import('./direct/client.ts')).directClient(options);
  try {
    return await work(client);
  } finally {
    await client.close();
  }
}
