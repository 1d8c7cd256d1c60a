import { createInterface } from 'node:readline';
import { shardOf, type Worker } from '../client/index.ts';

/** Tells `evenkeel broker check` what the worker serves, if that command has started this process. */
export function answerBrokerCheck(worker: Pick<Worker, 'shards'>): void {
  const { EVENKEEL_CHECK, EVENKEEL_CHECK_KEYS = '[]' } = process.env;
  if (!EVENKEEL_CHECK) return;
  const print = (...words: unknown[]): unknown => process.stdout.write(`${words.join(' ')}\n`);
  const pairs = JSON.parse(EVENKEEL_CHECK_KEYS) as [key: string, shards: number][];
  print('shards-of-keys', ...pairs.map(([key, shards]) => shardOf(key, shards)));
  createInterface(process.stdin).on('line', () =>
    print('serving', ...worker.shards().map(({ resource, shard, epoch }) => `${resource}/${shard}=${epoch}`)),
  );
}
