// The two ways to a Kafka cluster, behind one interface: through Kafka's tools, or directly over Kafka's protocol.
import type { Clock } from '../../platform/clock.ts';
import type { NewTopic } from '../assign.ts';
import type { BrokerConfigs } from '../input/broker-configs.ts';
import type { BrokerList } from '../input/brokers.ts';
import type { LogDirs } from '../input/log-dirs.ts';
import type { Listing } from '../model.ts';
import type { Admin } from './admin.ts';
import type { Workspace } from './directory/workspace.ts';
import type { ListingName } from './listings.ts';

export const WAYS = ['direct', 'tools'] as const;
export type Way = (typeof WAYS)[number];

export interface ClientOptions {
  readonly bootstrapServer: string;
  /** The directory of the tools, or of the Kafka installation. Default: the PATH. */
  readonly kafkaBin?: string | undefined;
  readonly commandConfig?: string | undefined;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly clock: Clock;
  /** Is called with a line for the operator, for example about a call that takes long. */
  readonly note: (text: string) => void;
}

/** Makes the calls of one run. The signal ends a call early. */
export type AdminMaker = (workspace: Workspace, signal?: AbortSignal) => Admin;

/** What a cluster has said. A partition that is being reassigned counts at its target. */
export interface Survey {
  topics?: Listing;
  brokers?: BrokerList;
  logDirs?: LogDirs;
  configs?: BrokerConfigs;
  /** The same in the formats of Kafka's tools, to be saved with a plan. */
  readonly texts: Map<ListingName, string>;
}

/** What a command accepts, although no plan could be made from it. */
export interface Leniency {
  readonly mayHaveNoTopic?: boolean;
  readonly mayHaveFlaws?: boolean;
}

export interface KafkaClient {
  /**
   * Asks the cluster for listings. A note says if an optional one is left out.
   * @throws EvenkeelError `not_found` if a tool is missing, or `unavailable` if a call fails
   */
  list(wanted: readonly ListingName[], leniency: Leniency): Promise<Survey>;
  /**
   * Creates or grows a topic.
   * @param configs The settings of a new topic, as `key=value`.
   * @throws EvenkeelError `unavailable`
   */
  writeTopic(name: string, topic: NewTopic, configs: readonly string[]): Promise<void>;
  /**
   * Prepares a run.
   * @param saved The addresses that the brokers had when the plan was made.
   * @throws EvenkeelError `not_found` if a tool is missing
   */
  forRun(saved: readonly string[]): AdminMaker;
  close(): Promise<void>;
}
