import { EvenkeelError } from '../errors.ts';
import { counted } from '../platform/text/counted.ts';
import { brokersToPlanOn, type BrokerOptions } from './brokers.ts';
import { MAX_PARTITIONS, type Listing, type Note, type RackPolicy, type Replicas } from './model.ts';
import { fixedRows } from './plan/arrange.ts';
import { orderFollowers } from './plan/followers.ts';
import { place } from './plan/planner.ts';
import { brokersText, invalid } from './words.ts';

export interface AssignOptions extends BrokerOptions {
  readonly partitions: number;
  readonly replicationFactor: number;
  /** Default: `zone`. */
  readonly zonePolicy?: RackPolicy | undefined;
}

/** The places of a new topic. */
export interface NewTopic {
  /** The value of `kafka-topics --create --replica-assignment`: `1:2:3,2:3:1`. */
  readonly replicaAssignment: string;
  /** The same, by partition. */
  readonly replicas: readonly Replicas[];
  readonly notes: readonly Note[];
}

/**
 * Places a new topic so that it is level by itself. What does not divide evenly goes to the brokers that have least.
 * @throws EvenkeelError `invalid_argument` or `limit_exceeded`
 */
export function assignTopic(listing: Listing, options: AssignOptions): NewTopic {
  const { partitions, replicationFactor: factor, zonePolicy = 'zone' } = options;
  if (partitions > MAX_PARTITIONS)
    throw new EvenkeelError('limit_exceeded', `a topic may have at most ${MAX_PARTITIONS} partitions`);
  const brokers = brokersToPlanOn(listing, options);
  const sound = brokers.targets.length - brokers.broken.size;
  if (factor > sound) {
    const but =
      brokers.broken.size === 0 ? '' : `, not counting the broken ${brokersText([...brokers.broken.keys()])}`;
    throw invalid(`${factor} replicas do not fit on ${counted(sound, 'live broker')}${but}`);
  }
  const existing = listing.topics.flatMap((topic) => topic.partitions);
  const fresh = Array.from({ length: partitions }, () => ({ group: 'new', factor, replicas: [] }));
  const placed = place([...fresh, ...fixedRows(existing, brokers)], brokers, zonePolicy);
  const replicas = placed.replicas.slice(0, partitions).map((list) => [...list]);
  orderFollowers(
    replicas,
    existing.map((partition) => partition.replicas),
  );
  return {
    replicaAssignment: replicas.map((list) => list.join(':')).join(','),
    replicas,
    notes: brokers.notes,
  };
}
