import { compareStrings } from '../../../placement/model/index.ts';
import { EvenkeelError } from '../../errors.ts';
import {
  isSameOrder,
  MAX_BROKER_ID,
  MAX_PARTITIONS,
  nameOf,
  TOPIC_NAME,
  type Partition,
  type Topic,
} from '../model.ts';
import { invalid, listed } from '../words.ts';

/** What a listing has said about a topic so far. */
interface Draft {
  /** The number of partitions that the topic's header states, or `null` without a header. */
  count: number | null;
  id: string | null;
  leftAlone: string | null;
  minInSync: number | null;
  readonly throttled: Map<string, string>;
  readonly partitions: Map<number, Partition>;
}

/** Collects partition rows from a listing in any format, and checks that no topic lacks a partition. */
export class TopicBuilder {
  readonly #source: string;
  readonly #drafts = new Map<string, Draft>();

  constructor(source: string) {
    this.#source = source;
  }

  topic(name: string, place: string): Draft {
    const known = this.#drafts.get(name);
    if (known !== undefined) return known;
    if (!TOPIC_NAME.test(name)) {
      const rule = 'Kafka allows 1 to 249 letters, digits, ".", "_" and "-"';
      throw invalid(`${place}: ${JSON.stringify(name.slice(0, 80))} is not a topic name: ${rule}`);
    }
    const draft: Draft = {
      count: null,
      id: null,
      leftAlone: null,
      minInSync: null,
      throttled: new Map(),
      partitions: new Map(),
    };
    this.#drafts.set(name, draft);
    return draft;
  }

  add(row: Partition, place: string): void {
    const { replicas } = row;
    const { partitions } = this.topic(row.topic, place);
    const refuse = (problem: string): Error => invalid(`${place}: ${nameOf(row)} ${problem}`);
    if (replicas.length === 0) throw refuse('has no replicas');
    if (replicas.some((id, i) => replicas.indexOf(id) < i)) throw refuse('has a replica twice');
    if (replicas.some((id) => id > MAX_BROKER_ID)) throw refuse(`has a broker id above ${MAX_BROKER_ID}`);
    const earlier = partitions.get(row.partition);
    if (earlier !== undefined && !isSameOrder(earlier.replicas, replicas))
      throw refuse(
        `is listed twice, on ${earlier.replicas.join()} and on ${replicas.join()}: keep one listing`,
      );
    partitions.set(row.partition, withFlaw(row, place));
  }

  /** The topics for which no header has stated a number of partitions. */
  uncounted(): string[] {
    return [...this.#drafts]
      .flatMap(([name, { count }]) => (count === null ? [name] : []))
      .sort(compareStrings);
  }

  /**
   * Returns the topics, sorted by name.
   * @throws EvenkeelError `invalid_argument` if a partition is missing, or `limit_exceeded`
   */
  build(): Topic[] {
    if (this.#drafts.size === 0) throw invalid(`${this.#source} lists no topics`);
    return [...this.#drafts]
      .sort(([a], [b]) => compareStrings(a, b))
      .map(([name, draft]) => ({
        name,
        id: draft.id,
        partitions: this.#whole(name, draft),
        leftAlone: draft.leftAlone,
        minInSync: draft.minInSync,
        throttled: draft.throttled,
      }));
  }

  #whole(name: string, draft: Draft): Partition[] {
    const partitions = [...draft.partitions.values()].sort((a, b) => a.partition - b.partition);
    const last = partitions.at(-1)?.partition ?? -1;
    const count = draft.count ?? last + 1;
    const topic = `${this.#source}: topic ${name}`;
    if (count > MAX_PARTITIONS)
      throw new EvenkeelError('limit_exceeded', `${topic} has more than ${MAX_PARTITIONS} partitions`);
    if (last >= count) throw invalid(`${topic} has ${count} partitions, but partition ${last} is listed`);
    if (partitions.length === count) return partitions;
    const missing = [...Array(count).keys()].filter((number) => !draft.partitions.has(number));
    const of = draft.count === null ? `at least ${count}` : count;
    throw invalid(
      `${this.#source} is cut or filtered: it has ${partitions.length} of ${of} partitions of topic ${name}, and lacks ${listed(missing)}. Save the whole output of kafka-topics --describe`,
    );
  }
}

function withFlaw(row: Partition, place: string): Partition {
  const leader = row.state?.leader ?? null;
  if (leader === null || row.replicas.includes(leader)) return row;
  const flaw = `${place}: ${nameOf(row)} has the leader ${leader}, which is not among its replicas ${row.replicas.join()}: describe the topics again, or correct the row`;
  return { ...row, flaw };
}
