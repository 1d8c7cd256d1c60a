import { EvenkeelError } from '../../../errors.ts';
import { counted } from '../../../platform/text/counted.ts';
import type { LogDirs } from '../../input/log-dirs.ts';
import { nameOf, topicOf, type Note, type Partition } from '../../model.ts';
import { topicsOf, type Steps } from '../../steps.ts';
import { brokersText, listed } from '../../words.ts';
import { isDown, type Cluster } from '../polls/cluster.ts';
import type { Context } from '../context.ts';
import { CallFailure } from '../call-failure.ts';
import { hasTopic } from '../partition-progress.ts';

/**
 * How often the log directories are polled before a leftover counts, with pauses that double. A broker deletes a replica only a moment
 * after the move has ended.
 */
const MOST_POLLS = 4;

type Goal = Pick<Steps, 'removed' | 'demoted'>;

/**
 * The removed and demoted brokers that the run has confirmed, and a note on each broker that it could not
 * confirm.
 */
export interface EmptiedBrokers {
  readonly emptied: readonly number[];
  readonly demoted: readonly number[];
  readonly notes: readonly Note[];
}

/** The end of a plan that was made for some topics only. It is an error, because a script must not go on to retire the broker. */
export class StageDone extends EvenkeelError {
  constructor(message: string) {
    super('conflict', message);
  }
}

/**
 * Checks that the removed brokers are empty, and that the demoted ones lead nothing. A listing lacks the
 * topics that its user may not see, so the brokers' log directories are checked too.
 *
 * @param cluster A poll of all topics.
 * @throws EvenkeelError `conflict` if a removed broker has a replica, or a demoted one leads
 */
export async function confirmEmptiedBrokers(
  goal: Goal,
  cluster: Cluster,
  context: Context,
): Promise<EmptiedBrokers> {
  checkStage(goal, cluster, context.plan);
  checkListing(goal, cluster);
  const ids = [...goal.removed, ...goal.demoted];
  if (ids.length === 0) return { emptied: [], demoted: [], notes: [] };
  const logDirs = await readLogDirs(goal, cluster, context);
  const doubts = new Map(ids.map((id) => [id, doubtAbout(id, logDirs, cluster)]));
  const topics = `the ${counted(cluster.topics.size, 'topic')} that Kafka lists`;
  const noteOn = (id: number, seen: string): Note[] => {
    const doubt = doubts.get(id) ?? null;
    const detail = `broker ${id} ${seen} ${topics}, but ${doubt}. That proves enough only if the user of --command-config may describe all topics`;
    return doubt === null ? [] : [{ code: 'not_confirmed', detail, names: [String(id)] }];
  };
  return {
    emptied: goal.removed.filter((id) => doubts.get(id) === null),
    demoted: goal.demoted.filter((id) => doubts.get(id) === null),
    notes: [
      ...goal.removed.flatMap((id) => noteOn(id, 'is not among the replicas of')),
      ...goal.demoted.flatMap((id) => noteOn(id, 'leads nothing in')),
      ...(logDirs === null || logDirs instanceof CallFailure
        ? []
        : goal.removed.flatMap((id) => strayNotes(id, logDirs))),
    ],
  };
}

/** @throws StageDone if all that removed brokers keep is of topics which the plan has known and left alone */
function checkStage({ removed }: Goal, cluster: Cluster, plan: Steps): void {
  const planned = new Set(topicsOf(plan.steps.flatMap(({ moves }) => moves)));
  const partitions = [...cluster.topics.values()].flatMap((topic) => topic.partitions);
  const kept = removed
    .map((id) => ({ id, own: partitions.filter(({ replicas }) => replicas.includes(id)) }))
    .filter(({ own }) => own.length > 0);
  const isLeftAlone = ({ topic }: Partition): boolean =>
    !planned.has(topic) && plan.topics.has(topic) && hasTopic(cluster, topic, plan);
  if (kept.length === 0 || !kept.every(({ own }) => own.every(isLeftAlone))) return;
  const left = kept.map(({ id, own }) => {
    const topics = [...new Set(own.map(({ topic }) => topic))];
    return `${counted(own.length, 'replica')} of ${listed(topics)} on broker ${id}`;
  });
  throw new StageDone(
    `this stage is done. Left for the next: ${left.join('; ')}. Make a new plan for those topics, and do not retire ${brokersText(kept.map(({ id }) => id))} until then`,
  );
}

function checkListing({ removed, demoted }: Goal, cluster: Cluster): void {
  const partitions = [...cluster.topics.values()].flatMap((topic) => topic.partitions);
  const names = (holds: (partition: Partition) => boolean): string[] => partitions.filter(holds).map(nameOf);
  refuse(
    [
      ...removed.flatMap((id) =>
        keptText(
          id,
          names(({ replicas }) => replicas.includes(id)),
        ),
      ),
      ...demoted.flatMap((id) => {
        const led = names(({ state }) => state?.leader === id);
        return led.length === 0
          ? []
          : [`broker ${id} still leads ${counted(led.length, 'partition')} (${listed(led)})`];
      }),
    ],
    'Describe all topics again, and make a new plan',
  );
}

async function readLogDirs(
  { removed, demoted }: Goal,
  cluster: Cluster,
  { admin, pace }: Context,
): Promise<LogDirs | CallFailure | null> {
  const ids = [...removed, ...demoted];
  // A broker that is down cannot answer, so all brokers are asked then. The others may show that the listing
  // lacks topics.
  const filter = ids.some((id) => isDown(cluster, id)) ? {} : { brokers: ids };
  for (let polls = 1; ; polls++) {
    const logDirs = await admin.logDirs(filter);
    if (logDirs === null) return null;
    const isRead = !(logDirs instanceof CallFailure);
    if (isRead && removed.every((id) => directoriesOf(id, logDirs).length === 0)) return logDirs;
    if (polls === MOST_POLLS) {
      if (isRead) checkUnlisted(removed, logDirs, cluster);
      return logDirs;
    }
    await pace.pause(polls);
  }
}

function directoriesOf(id: number, { replicas }: LogDirs): string[] {
  return [...(replicas.get(id)?.keys() ?? [])];
}

/**
 * Throws if a removed broker has a directory of a partition that the listing lacks. A directory whose
 * partition is listed on other brokers is only a leftover.
 */
function checkUnlisted(removed: readonly number[], logDirs: LogDirs, { topics }: Cluster): void {
  const known = new Set([...topics.values()].flatMap(({ partitions }) => partitions.map(nameOf)));
  refuse(
    removed.flatMap((id) =>
      keptText(
        id,
        directoriesOf(id, logDirs).filter((name) => !known.has(name)),
      ),
    ),
    'Its log directories show that, and the list of topics does not. Let the user of --command-config describe all topics, and make a new plan. If the topic was deleted, this is only a stray directory, and the broker can go',
  );
}

function strayNotes(id: number, logDirs: LogDirs): Note[] {
  const names = directoriesOf(id, logDirs);
  const detail = `broker ${id} keeps stray directories, which Kafka does not use. All replicas of these partitions are on other brokers: ${listed(names)}`;
  return names.length === 0 ? [] : [{ code: 'stray_directories', detail, names }];
}

/** Returns why the broker may have replicas that the listing lacks, or `null`. */
function doubtAbout(id: number, logDirs: LogDirs | CallFailure | null, cluster: Cluster): string | null {
  if (logDirs === null)
    return 'its log directories were not checked, since kafka-log-dirs is not among the tools';
  if (logDirs instanceof CallFailure) return `its log directories were not checked, since ${logDirs.message}`;
  const own = logDirs.replicas.get(id);
  const unlisted = [...new Set([...(own ?? logDirs.sizes).keys()].map(topicOf))].filter(
    (topic) => !cluster.topics.has(topic),
  );
  const doubts = [
    ...(own === undefined
      ? [
          `it ${isDown(cluster, id) ? 'is down' : 'has not answered'}, so its log directories were not checked`,
        ]
      : []),
    ...(logDirs.failed.has(id) ? ['one of its log directories has failed, and was not checked'] : []),
    ...(unlisted.length > 0 ? [`the cluster also has ${listed(unlisted)}`] : []),
  ];
  return doubts.length === 0 ? null : doubts.join(', and ');
}

function keptText(id: number, names: readonly string[]): string[] {
  if (names.length === 0) return [];
  return [`do not retire broker ${id}: it still has ${counted(names.length, 'replica')} (${listed(names)})`];
}

function refuse(problems: readonly string[], advice: string): void {
  if (problems.length > 0)
    throw new EvenkeelError('conflict', `the steps have ended, but ${problems.join('; ')}. ${advice}`);
}
