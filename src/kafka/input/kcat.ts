import { z } from 'zod';
import type { Listing, Partition } from '../model.ts';
import { invalid, noteOn } from '../words.ts';
import { ID_LIST, idsOf, type Paste } from './paste.ts';
import { TopicBuilder } from './topic-builder.ts';

const BROKER = /^\s*broker (\d+) at \S/;
const QUERY = /^\s*Metadata for (.+?) \(from broker /m;
const COUNT = /^\s*(\d+) (brokers|topics):\s*$/;
const TOPIC = /\btopic "([^"]*)" with (\d+) partitions:(.*)/;
const ROW = new RegExp(
  String.raw`^\s*partition (\d+), leader (-1|\d+), replicas: (${ID_LIST}), isrs: ?(${ID_LIST})?`,
);

const id = z.int().min(0);
const ids = z.array(z.object({ id }).transform((each) => each.id));
const DOCUMENT = z.object({
  query: z.object({ topic: z.string() }).optional(),
  brokers: ids,
  topics: z.array(
    z.object({
      topic: z.string(),
      error: z.string().optional(),
      partitions: z.array(z.object({ partition: id, leader: z.int().min(-1), replicas: ids, isrs: ids })),
    }),
  ),
});

export function isKcatText({ text }: Paste): boolean {
  return TOPIC.test(text);
}

export function isKcatJson({ text }: Paste): boolean {
  return /"(?:isrs|originating_broker)"\s*:/.test(text);
}

/** Reads `kcat -L`. */
export function readKcatText(paste: Paste): Listing {
  const builder = new TopicBuilder(paste.source);
  const brokers = new Set<number>();
  const stated = new Map<string, number>();
  let topic: string | undefined;
  for (const { line, place } of paste.lines()) {
    const row = ROW.exec(line);
    if (row !== null && topic !== undefined) {
      const [, partition, leader, replicas, isrs] = row;
      const state = stateOf(Number(leader), idsOf(isrs));
      builder.add({ topic, partition: Number(partition), replicas: idsOf(replicas), state }, place);
      continue;
    }
    if (/^\s*partition \d/.test(line))
      throw invalid(`${place} is cut: a partition needs its topic above it, a leader, replicas and isrs`);
    const header = TOPIC.exec(line);
    const broker = BROKER.exec(line);
    const count = COUNT.exec(line);
    if (broker !== null) brokers.add(Number(broker[1]));
    if (count !== null) stated.set(count[2]!, Number(count[1]));
    if (header === null) continue;
    topic = header[1]!;
    builder.topic(topic, place).count = Number(header[2]);
    if (header[2] === '0') throw unlisted(place, topic, header[3]);
  }
  const listing = buildListing(builder, [...brokers]);
  for (const [what, found] of Object.entries({ brokers: brokers.size, topics: listing.topics.length })) {
    const count = stated.get(what) ?? 0;
    if (found < count) throw invalid(`${paste.source} is cut: it has ${found} of ${count} ${what}`);
  }
  const query = QUERY.exec(paste.text)?.[1];
  return query === undefined ? listing : { ...listing, isWhole: query === 'all topics' };
}

/** Reads `kcat -L -J`. */
export function readKcatJson(paste: Paste): Listing {
  const { source } = paste;
  const builder = new TopicBuilder(source);
  const live = new Set<number>();
  const queries: string[] = [];
  for (const { value } of paste.documents('topics')) {
    const { query, brokers, topics } = paste.checked(DOCUMENT, value, 'output of kcat -L -J');
    if (query !== undefined) queries.push(query.topic);
    for (const broker of brokers) live.add(broker);
    for (const { topic, error, partitions } of topics) {
      if (partitions.length === 0) throw unlisted(source, topic, error);
      for (const { partition, leader, replicas, isrs } of partitions)
        builder.add({ topic, partition, replicas, state: stateOf(leader, isrs) }, source);
    }
  }
  return {
    ...buildListing(builder, [...live]),
    ...(queries.length > 0 && { isWhole: queries.includes('*') }),
  };
}

function stateOf(leader: number, isr: readonly number[]): Partition['state'] {
  return { leader: leader < 0 ? null : leader, isr };
}

function unlisted(place: string, topic: string, error = ''): Error {
  return invalid(`${place}: kcat lists no partitions of topic ${topic}: ${error.trim() || 'run it again'}`);
}

/**
 * Builds the listing, with a note if the order of replicas looks wrong. Brokers before KAFKA-5329 answered in
 * another order, which shows as leaders that are not the first replica.
 */
function buildListing(builder: TopicBuilder, brokers: readonly number[]): Listing {
  const topics = builder.build();
  const isOdd = ({ replicas, state }: Partition): boolean =>
    state !== null && state.leader !== replicas[0] && state.isr.includes(replicas[0]!);
  const odd = topics.filter(({ partitions }) => partitions.some(isOdd)).map(({ name }) => name);
  const text =
    'if Kafka is older than 0.11, kcat shows replicas in a wrong order, so use kafka-topics --describe. Some leaders are not the first replica in';
  return {
    topics,
    liveBrokers: brokers.length === 0 ? null : brokers,
    notes: noteOn('maybe_reordered', text, odd),
  };
}
