// The two ways to a Kafka cluster, behind one interface: through Kafka's tools, or directly over Kafka's protocol.
import type { Clock } from '../../platform/clock.ts';
import type { NewTopic } from '../assign.ts';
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

export interface KafkaClient {
  /**
   * Asks the cluster for listings, in the formats of Kafka's tools. A note says if an optional one is left out.
   * @throws EvenkeelError `not_found` if a tool is missing, or `unavailable` if a call fails
   */
  list(wanted: readonly ListingName[], mayHaveNoTopic: boolean): Promise<Map<ListingName, string>>;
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
