import {
  BEING_DELETED,
  nameOf,
  without,
  type Listing,
  type Note,
  type Partition,
  type Topic,
} from '../model.ts';
import { inFlightText, invalid, noteOn } from '../words.ts';
import { ID_LIST, idsOf, Paste } from './paste.ts';
import { TopicBuilder } from './topic-builder.ts';

const HEADER = /\bTopic:\s*(\S+)\s+(?:TopicId:\s*(\S+)\s+)?PartitionCount:\s*(\d+)(.*)/;
const ROW = new RegExp(
  String.raw`\bTopic:\s*(\S+)\s+Partition:\s*(\d+)\s+Leader:\s*(none|-1|\d+)\s+Replicas:\s*(${ID_LIST})\s+Isr:\s*(${ID_LIST})?(?!\s*[\d,])(.*)`,
);
const BEGINS_ROW = /^\s*Topic:/;
/**
 * Matches the fields after `Isr` that show a reassignment in flight. A terminal may have wrapped them onto a
 * line of their own.
 */
const IN_FLIGHT = /\b(?:Adding|Removing) Replicas:\s*\d/;
const ADDING = new RegExp(String.raw`\bAdding Replicas:[ \t]*(${ID_LIST})`);
const REMOVING = new RegExp(String.raw`\bRemoving Replicas:[ \t]*(${ID_LIST})`);
/** This stands in place of the settings of a topic if the cluster has refused to tell them. */
export const UNKNOWN_SETTINGS = '(settings unknown)';
const LEFT_ALONE: readonly (readonly [RegExp, string])[] = [
  [/\bMarkedForDeletion:\s*true/, BEING_DELETED],
  [/\b(?:Live)?Observers:\s*\d|"observers":\s*\[\s*\{/, 'has observers'],
  [/confluent\.placement\.constraints=\{/, 'has placement constraints'],
  [/\(settings unknown\)/, 'has settings that cannot be read'],
];
const OFFLINE = new RegExp(String.raw`\bOffline:[ \t]*(${ID_LIST})`);
const ELR = new RegExp(String.raw`\bElr:[ \t]*(${ID_LIST})`);
const LAST_KNOWN_ELR = new RegExp(String.raw`\bLastKnownElr:[ \t]*(${ID_LIST})`);
const THROTTLED = /\b((?:leader|follower)\.replication\.throttled\.replicas)=(\*|\d+:\d+(?: *, *\d+:\d+)*|)/g;
/** Matches a pasted `kafka-topics` command line that asks for only some topics. */
const ASKS_FOR_SOME = /\bkafka-topics\b.*\s--(?:topic|topic-id|exclude-internal|topics-with-overrides)\b/;

export function isDescribe({ text }: Paste): boolean {
  return /\bTopic:\s*\S+\s+(?:TopicId|PartitionCount|Partition):/.test(text);
}

/** Reads `kafka-topics --describe` of Kafka 0.10 to 4.x and of Confluent. */
export function readDescribe(paste: Paste, mayBeMoving = false): Listing {
  const flights = new Map<string, string>();
  const { builder, offline, eligibleLeaders } = readLines(paste, (partition, place, rest) => {
    if (mayBeMoving)
      return void flights.set(nameOf(partition), `${flights.get(nameOf(partition)) ?? ''} ${rest}`);
    throw invalid(`${place}: ${inFlightText(partition)}`);
  });
  const topics =
    flights.size === 0 ? builder.build() : builder.build().map((topic) => atTargets(topic, flights));
  const uncounted = builder.uncounted();
  if (uncounted.length === topics.length && topics.every(({ partitions }) => partitions.every(isTroubled))) {
    throw invalid(
      `${paste.source} is filtered: it has no header lines, and only partitions that lack a replica or a leader. Describe the topics without --under-replicated-partitions and the like`,
    );
  }
  const text = 'without a header line it is unknown whether all partitions of these topics are listed';
  return {
    topics,
    liveBrokers: null,
    withOfflineReplicas: [...offline],
    ...(eligibleLeaders.size > 0 && { eligibleLeaders }),
    ...(ASKS_FOR_SOME.test(paste.text) && { isWhole: false }),
    notes: [...noteOn('maybe_cut', text, uncounted), ...inFlightNotes([...flights.keys()])],
  };
}

/**
 * Replaces the replicas of each partition in flight with its target. Kafka lists the target together with the
 * replicas that leave.
 * @param flights For each partition in flight, the fields of its row after `Isr`.
 */
function atTargets(topic: Topic, flights: ReadonlyMap<string, string>): Topic {
  const partitions = topic.partitions.map((row): Partition => {
    const fields = flights.get(nameOf(row));
    if (fields === undefined) return row;
    const removing = idsOf(REMOVING.exec(fields)?.[1]);
    return {
      ...row,
      replicas: without(row.replicas, removing),
      removing,
      adding: idsOf(ADDING.exec(fields)?.[1]),
    };
  });
  return { ...topic, partitions };
}

/** Reads what the tool prints during a run. Reassignments may be in flight then, and a cluster may have no topic. */
export function readLiveDescribe(text: string, source: string): Topic[] {
  if (text.trim() === '') return [];
  const paste = new Paste(text, source);
  if (!isDescribe(paste)) throw paste.unrecognised('a description of topics');
  return readLines(paste, () => {}).builder.build();
}

/**
 * Reads the lines in order. A line is a topic's header, a partition's row, or the wrapped end of one of those.
 * Whatever follows the fixed columns belongs to the topic and the partition that were read last.
 *
 * @param onInFlight Is called for a partition whose row shows a running reassignment.
 */
function readLines(
  paste: Paste,
  onInFlight: (partition: Partition, place: string, rest: string) => void,
): { builder: TopicBuilder; offline: Set<number>; eligibleLeaders: Map<string, number[]> } {
  const builder = new TopicBuilder(paste.source);
  const offline = new Set<number>();
  const eligibleLeaders = new Map<string, number[]>();
  let topic: string | undefined;
  let last: Partition | undefined;
  for (const { line, place } of paste.lines()) {
    const row = ROW.exec(line);
    const header = row === null ? HEADER.exec(line) : null;
    if (row !== null) {
      // The rows of a topic share one string, which maps then hash only once.
      if (topic === undefined || topic !== row[1]) topic = row[1]!;
      last = parsePartition(topic, row);
      builder.add(last, place);
    } else if (header !== null) {
      topic = header[1]!;
    } else if (BEGINS_ROW.test(line)) {
      throw invalid(
        `${place} is cut or wrapped: a row needs Topic, Partition, Leader, Replicas and Isr on one line. Save the output to a file in place of copying it`,
      );
    }
    // `rest` is the text after the fixed columns, or the whole line if it continues the previous one.
    const rest = row?.[6] ?? header?.[4] ?? line;
    if (topic === undefined || (rest === '' && header === null)) continue;
    if (last !== undefined && IN_FLIGHT.test(rest)) onInFlight(last, place, rest);
    for (const id of idsOf(OFFLINE.exec(rest)?.[1])) offline.add(id);
    if (last?.state?.leader === null && !eligibleLeaders.has(nameOf(last))) {
      const eligible = idsOf((ELR.exec(rest) ?? LAST_KNOWN_ELR.exec(rest))?.[1]);
      if (eligible.length > 0) eligibleLeaders.set(nameOf(last), eligible);
    }
    const draft = builder.topic(topic, place);
    draft.leftAlone ??= whyLeftAlone(rest);
    if (header === null) continue;
    const [, , topicId, partitionCount] = header;
    draft.id = topicId ?? null;
    draft.count = Number(partitionCount);
    Object.assign(draft, readSettings(rest));
  }
  return { builder, offline, eligibleLeaders };
}

function whyLeftAlone(text: string): string | null {
  return LEFT_ALONE.find(([sign]) => sign.test(text))?.[1] ?? null;
}

function readSettings(text: string): Pick<Topic, 'minInSync' | 'throttled'> {
  const lists = Array.from(
    text.matchAll(THROTTLED),
    ([, key = '', list = '']) => [key, list.replaceAll(' ', '')] as const,
  );
  return {
    minInSync: Number(/\bmin\.insync\.replicas=(\d+)/.exec(text)?.[1]) || null,
    throttled: new Map(lists),
  };
}

/** Returns what a topic's settings mean for a plan and a run. Each is given as `key=value`. */
export function meaningOf(settings: readonly string[]): Pick<Topic, 'leftAlone' | 'minInSync' | 'throttled'> {
  return { leftAlone: whyLeftAlone(settings.join()), ...readSettings(settings.join()) };
}

/** Returns the note on the partitions that a listing counts at their targets. */
export function inFlightNotes(partitions: readonly string[]): Note[] {
  return noteOn(
    'in_flight',
    'these partitions are being reassigned, and count where they will be',
    partitions,
  );
}

function parsePartition(topic: string, [, , partition, leader, listed, inSync]: RegExpExecArray): Partition {
  const replicas = idsOf(listed);
  return {
    topic,
    partition: Number(partition),
    replicas,
    state: {
      leader: leader === 'none' || leader === '-1' ? null : Number(leader),
      isr: inSync === listed ? replicas : idsOf(inSync),
    },
  };
}

function isTroubled({ replicas, state }: Partition): boolean {
  return state !== null && (state.leader === null || state.isr.length < replicas.length);
}
