import { Argument, InvalidArgumentError } from 'commander';
import { isServing, type Mode } from '../../../../placement/model/broker/broker.ts';
import {
  DEFAULT_MODE_MS,
  MODE_ENDS,
  MODE_WORDS,
  modeChangeFields,
} from '../../../../placement/model/broker/modes.ts';
import { EvenkeelError } from '../../../errors.ts';
import { exactDuration } from '../../../platform/text/durations.ts';
import { ledAloneText } from '../../../views/broker-modes.ts';
import { moveStepText } from '../../../views/move-text.ts';
import type { BrokerItem } from '../../../wire/index.ts';
import { parseDuration } from '../../framework/arguments.ts';
import { waitUntilBalanced } from '../../framework/wait/balanced.ts';
import { refuseIfPermanent, shardsIn, type Obstacles } from './can-stop.ts';
import { clusterCommand, type Session } from '../../framework/cluster-command.ts';
import type { CliCommand } from '../../framework/command.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import { counted } from '../../framework/output/output.ts';
import { warnOfPauses } from '../placement/paused.ts';
import { waitUntil, withClusterWait, withWait, type WaitOptions } from '../../framework/wait/wait.ts';
import { waitingReasons } from '../../framework/wait/reasons.ts';
import { hasWorkerLabel } from '../../../../placement/model/broker/workers.ts';

type OperatorMode = keyof typeof DEFAULT_MODE_MS;

interface ModeOptions extends WaitOptions {
  readonly for?: number;
  readonly reason?: string;
}

const IS_BACK = 'its copies are in sync and the cluster is balanced';

/** Adds `broker maintenance`, `cordon`, `uncordon` and `undamp`. */
export function addModes(noun: CliCommand, environment: CliEnvironment): void {
  const maintenance = timedCommand(
    noun,
    'maintenance',
    `the broker leads nothing and can stop (on), or ${IS_BACK} (off)`,
  )
    .addArgument(new Argument('<state>').choices(['on', 'off']))
    .description("hand a broker's leaderships over for a time, and keep its copies")
    .example('broker maintenance b2 on --for 30m --reason reboot --wait', 'broker maintenance b2 off --wait');
  clusterCommand(maintenance, environment, (session, options: ModeOptions, [id = '', state]) => {
    if (state === 'on') return beginMaintenance(session, id, options);
    if ((options.for ?? options.reason) !== undefined)
      maintenance.error('error: --for and --reason go with on, not with off');
    return end(session, id, 'maintenance', options);
  });
  const cordon = timedCommand(noun, 'cordon', 'the moves to the broker that had started have ended')
    .description('give a broker no new shards, but let it keep its shards')
    .example('broker cordon b2', 'broker cordon b2 --for 2d --reason full-disk');
  clusterCommand(cordon, environment, async (session, options: ModeOptions, [id = '']) => {
    await begin(session, id, 'cordon', options);
    if (options.wait === true) await waitUntilCordoned(session, id);
  });
  for (const [mode, description] of [
    ['cordon', 'end a cordon, so that the broker gets shards again'],
    ['damping', 'end the damping of a broker that went down too often'],
  ] as const) {
    const command = withClusterWait(noun.command(`${MODE_ENDS[mode]} <broker>`), IS_BACK)
      .description(description)
      .printsNames()
      .example(`broker ${MODE_ENDS[mode]} b2 --wait`);
    clusterCommand(command, environment, (session, options: WaitOptions, [id = '']) =>
      end(session, id, mode, options),
    );
  }
}

function timedCommand(noun: CliCommand, mode: OperatorMode, until: string): CliCommand {
  const command = noun
    .command(`${mode} <broker>`)
    .option(
      '--for <duration>',
      `end it after this time (${exactDuration(DEFAULT_MODE_MS[mode])})`,
      parseModeTime,
    )
    .option('--reason <text>', 'tell other operators why');
  return withWait(command, until).printsNames();
}

function parseModeTime(text: string): number {
  const { max } = modeChangeFields.forMs;
  const ms = parseDuration(text);
  if (ms > max) throw new InvalidArgumentError(`It must be at most ${exactDuration(max)}.`);
  return ms;
}

async function begin(
  { client, done }: Session,
  id: string,
  mode: OperatorMode,
  options: ModeOptions,
): Promise<void> {
  const { for: forMs = DEFAULT_MODE_MS[mode], reason } = options;
  const answer = await client.call(`broker.${mode}`, { id, forMs, reason });
  done(`${id} ${answer.wasOn ? 'stays' : 'is'} ${MODE_WORDS[mode]} for ${exactDuration(forMs)}`, answer, [
    id,
  ]);
}

async function beginMaintenance(session: Session, id: string, options: ModeOptions): Promise<void> {
  const { client, environment } = session;
  const { ledAlone } = (await client.call('broker.show', { id })).broker;
  await begin(session, id, 'maintenance', options);
  if (ledAlone.count > 0) environment.note(`warning: ${ledAloneText(id, ledAlone)}\n`);
  if (options.wait === true) return waitUntilReadyToStop(session, id);
  // A failed check is ignored, since the mode has already begun and the command has succeeded.
  const obstacles = ledAlone.count > 0 ? [] : await obstaclesTo(session, id).catch(() => []);
  for (const { detail } of obstacles) environment.note(`warning: do not stop ${id} yet: ${detail}\n`);
  await warnOfPauses(session);
}

/** Returns what keeps the broker from stopping. */
async function obstaclesTo({ client }: Session, id: string): Promise<Obstacles> {
  return (await client.call('broker.canStop', { id })).obstacles;
}

function waitUntilCordoned(session: Session, id: string): Promise<void> {
  return waitUntil(session, {
    until: `no move goes to ${id}`,
    async check() {
      const { arriving, text } = await pollBroker(session, id, 'cordon');
      return { done: arriving === 0, text, left: arriving };
    },
    reasons: async () =>
      (await session.client.call('move.list')).items
        .filter(({ to, awaitsWork }) => to === id && awaitsWork === true)
        .map((move) => `${move.shard} ${moveStepText(move)}`),
    afterwards: `${id} stays cordoned`,
  });
}

function waitUntilReadyToStop(session: Session, id: string): Promise<void> {
  let obstacles: Obstacles = [];
  return waitUntil(session, {
    until: `${id} leads nothing and can stop`,
    async check() {
      const { broker, arriving, leaving, text } = await pollBroker(session, id, 'maintenance');
      obstacles = await obstaclesTo(session, id);
      // Permanent obstacles end the wait only after the broker has handed over all that it can.
      if (leaving === 0 && broker.leaders <= broker.ledAlone.count)
        refuseIfPermanent(obstacles, `${id} stays in maintenance, but cannot stop`);
      const needing = shardsIn(obstacles);
      const left = arriving + broker.leaders + needing;
      return {
        done: left === 0,
        text: needing === 0 ? text : `${text}, needed by ${counted(needing, 'shard')}`,
        left,
      };
    },
    reasons: async () => [
      ...obstacles.map(({ detail }) => detail),
      ...(await waitingReasons(session.client, () => true)),
    ],
    afterwards: `${id} stays in maintenance: do not stop it yet`,
  });
}

/** Returns the broker, and the numbers of moves to it and from it. Rejects if its mode has ended. */
async function pollBroker(
  { client }: Session,
  id: string,
  mode: OperatorMode,
): Promise<{ broker: BrokerItem; arriving: number; leaving: number; text: string }> {
  // The moves are read first, so that a leadership which arrives between the two calls is counted twice and
  // not missed.
  const { items: moves } = await client.call('move.list');
  const { broker } = await client.call('broker.show', { id });
  if (broker[mode] === undefined)
    throw new EvenkeelError(
      'refused',
      `the ${mode} of ${id} ended during the wait: begin it again, with a longer --for`,
    );
  const arriving = moves.filter(({ to }) => to === id).length;
  const leaving = moves.filter(({ from }) => from === id).length;
  return {
    broker,
    arriving,
    leaving,
    text: `${id}: ${counted(broker.leaders, hasWorkerLabel(broker.labels) ? 'shard' : 'leader')}, ${counted(arriving, 'move')} to it`,
  };
}

async function end(session: Session, id: string, mode: Mode, { wait }: WaitOptions): Promise<void> {
  const answer = await session.client.call(`broker.${MODE_ENDS[mode]}`, { id });
  session.done(`${id} ${answer.wasOn ? 'is no longer' : 'was not'} ${MODE_WORDS[mode]}`, answer, [id]);
  if (wait !== true) return;
  const afterwards = `the ${mode} has ended all the same`;
  await waitUntilBalanced(
    session,
    id,
    (broker) => isServing(broker) && broker.connected === true && broker.outOfSync === 0,
    afterwards,
  );
}
