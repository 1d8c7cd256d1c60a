// Asks the cluster for the inputs of a plan.
import { compareStrings } from '../../../../placement/model/index.ts';
import { inFlightNotes } from '../../input/describe.ts';
import { logDirsOf, withCordons, type LogDirs } from '../../input/log-dirs.ts';
import { nameOf, partitionsOf, without, type Partition } from '../../model.ts';
import { brokersListing, topicsText } from '../../output/listings.ts';
import { CallFailure, NO_TOPIC } from '../call-failure.ts';
import type { Leniency, Survey } from '../client.ts';
import type { ListingName } from '../listings.ts';
import type { Brokers } from './brokers.ts';
import { describeConfigs, describeLogDirs, listBrokers } from './describe-brokers.ts';
import { describeTopics, eligibleLeaders, reassignmentsIn, type Flights } from './describe-topics.ts';
import { MissingApi, Unanswered } from './outcomes.ts';

type Lister = (
  brokers: Brokers,
  survey: Survey,
  how: Leniency & { note: (text: string) => void },
) => Promise<void>;

/** Each adds one listing to the survey. */
export const LISTERS: Record<ListingName, Lister> = {
  async topics(brokers, survey, { mayHaveNoTopic, note }) {
    const flights = await reassignmentsIn(brokers).catch((error: unknown): Flights | null => {
      if (!(error instanceof MissingApi)) throw error;
      note('this cluster cannot list its reassignments, so any that are in flight are unknown');
      return null;
    });
    const { topics: read, withoutSettings, settings, unread } = await describeTopics(brokers, null);
    if (flights !== null && !brokers.isProven)
      throw new Unanswered('describing the topics', 'the broker has stopped answering');
    for (const failure of unread.values()) note(`${failure.message}. So no plan changes that topic`);
    const all = [...read, ...withoutSettings].sort((a, b) => compareStrings(a.name, b.name));
    if (all.length === 0 && mayHaveNoTopic === true) return;
    if (all.length === 0) throw new CallFailure('describing the topics', NO_TOPIC);
    const atTarget = (row: Partition): Partition => {
      const flight = flights?.get(nameOf(row));
      if (flight === undefined) return row;
      const { addingReplicas: adding, removingReplicas: removing } = flight;
      return { ...row, replicas: without(row.replicas, removing), adding, removing };
    };
    const topics = all.map((topic) => ({ ...topic, partitions: topic.partitions.map(atTarget) }));
    const eligible = await eligibleLeaders(brokers, topics);
    const notes = inFlightNotes(
      partitionsOf(topics)
        .filter(({ adding }) => adding)
        .map(nameOf),
    );
    survey.topics = {
      topics,
      liveBrokers: null,
      ...(unread.size === withoutSettings.length && { isWhole: true }),
      withOfflineReplicas: [],
      ...(eligible.size > 0 && { eligibleLeaders: eligible }),
      notes,
    };
    survey.texts.set('topics', topicsText(survey.topics, settings));
  },
  async brokers(brokers, survey) {
    const all = await listBrokers(brokers);
    const failed = all.filter(({ error }) => error !== undefined).map(({ id }) => id);
    survey.brokers = {
      source: "the cluster's listing",
      live: all.filter(({ isFenced }) => !isFenced).map(({ id }) => id),
      racks: new Map(all.map(({ id, rack }) => [id, rack || null])),
      ...(failed.length > 0 && { failed }),
    };
    survey.texts.set('brokers', brokersListing(all));
  },
  async logDirs(brokers, survey, { note }) {
    const { rows, failures } = await describeLogDirs(brokers, {});
    // A broker whose disks are unknown counts as having a failed one, so that a plan cannot overfill it.
    for (const [broker, { message: error }] of failures) {
      if (survey.brokers?.failed?.includes(broker) === true) continue;
      note(`the disks of broker ${broker} are unknown, since ${error}`);
      rows.push({ broker, logDirs: [{ error, partitions: [] }] });
    }
    addLogDirs(survey, logDirsOf(rows));
  },
  async configs(brokers, survey) {
    // A broker that does not answer gets no new replica anyway, so its cordon does not matter.
    const { live = [], failed = [] } = survey.brokers ?? {};
    survey.configs = await describeConfigs(brokers, new Set(without(live, failed)));
    // The settings are not saved, so the saved listing must itself say which of its free space is cordoned.
    if (survey.logDirs !== undefined) addLogDirs(survey, withCordons(survey.logDirs, survey.configs));
  },
};

function addLogDirs(survey: Survey, logDirs: LogDirs): void {
  survey.logDirs = logDirs;
  survey.texts.set('logDirs', `${JSON.stringify({ brokers: logDirs.rows, version: 1 })}\n`);
}
