import { durationText } from './duration.ts';

export interface Postponed {
  readonly unservedShards: number;
  readonly unheard: readonly string[];
  readonly atMostMs: number;
}

/** Returns what a postponed layout waits for, as in `for 120 shards to be served again, 27 s at most`. */
export function postponementText({ unservedShards, unheard, atMostMs }: Postponed): string {
  const shards = unservedShards === 1 ? '1 shard' : `${unservedShards} shards`;
  const awaited = [
    ...(unservedShards > 0 ? [`for ${shards} to be served again`] : []),
    ...(unheard.length > 0 ? [`for ${unheard.join(', ')} to be heard or declared down`] : []),
  ];
  return `${awaited.join(' and ') || 'for a failover'}, ${durationText(atMostMs)} at most`;
}
