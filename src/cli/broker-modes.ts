import { Argument, InvalidArgumentError } from 'commander';
import { isServing, type Mode } from '../../placement/model/broker.ts';
import { DEFAULT_MODE_MS, MODE_ENDS, MODE_WORDS, modeChangeFields } from '../../placement/model/modes.ts';
import { resourceKey, splitShard } from '../../placement/model/names.ts';
import { EvenkeelError } from '../errors.ts';
import { exactDuration } from '../platform/durations.ts';
import { ledAloneText } from '../views/broker-modes.ts';
import type { BrokerItem } from '../wire/index.ts';
import { parseDuration } from './arguments.ts';
import { waitUntilLevel } from './broker-wait.ts';
import { clusterCommand, type Session } from './cluster-command.ts';
import type { CliCommand } from './command.ts';
import type { CliEnvironment } from './environment.ts';
import { knownResources } from './known-names.ts';
import { counted } from './output.ts';
import { warnOfPauses } from './paused.ts';
import { waitUntil, withWait, type WaitOptions } from './wait.ts';
import { waitingReasons } from './waiting-reasons.ts';

type OperatorMode = keyof typeof DEFAULT_MODE_MS;

interface ModeOptions extends WaitOptions {
  readonly for?: number;
  readonly reason?: string;
}

const IS_BACK = 'its copies are in sync and the cluster is level';

/** Adds `broker maintenance`, `cordon`, `uncordon` and `undamp`. */
export function addModes(noun: CliCommand, environment: CliEnvironment): void {
  const maintenance = timedCommand(noun, 'maintenance', `it leads nothing (on), or ${IS_BACK} (off)`)
    .addArgument(new Argument('<state>').choices(['on', 'off']))
    .description("hand a broker's leaderships over for a time, and keep its copies")
    .example('broker maintenance b2 on --for 30m --reason reboot --wait', 'broker maintenance b2 off --wait');
  clusterCommand(maintenance, environment, (session, options: ModeOptions, [id = '', state]) => {
    if (state === 'on') return beginMaintenance(session, id, options);
    if ((options.for ?? options.reason) !== undefined)
      maintenance.error('error: --for and --reason go with on, not with off');
    return end(session, id, 'maintenance', options);
  });
  const cordon = timedCommand(noun, 'cordon', 'the moves that were on their way to it have ended')
    .description('give a broker nothing new, and leave it what it has')
    .example('broker cordon b2', 'broker cordon b2 --for 2d --reason full-disk');
  clusterCommand(cordon, environment, async (session, options: ModeOptions, [id = '']) => {
    await begin(session, id, 'cordon', options);
    if (options.wait === true) await waitUntilInForce(session, id, 'cordon');
  });
  for (const [mode, description] of [
    ['cordon', 'end a cordon, so that the broker gets shards again'],
    ['damping', 'end the quiet time of a broker that went down too often'],
  ] as const) {
    const command = withWait(noun.command(`${MODE_ENDS[mode]} <broker>`), IS_BACK)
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
  if (options.wait === true) await waitUntilInForce(session, id, 'maintenance');
  else await warnOfPauses(session);
}

/** Waits until no move goes to the broker. In maintenance it must also lead nothing. */
function waitUntilInForce(session: Session, id: string, mode: OperatorMode): Promise<void> {
  const { client } = session;
  return waitUntil(session, {
    async check() {
      // In this order, a leadership that arrives between the calls is counted twice instead of never.
      const { items: moves } = await client.call('move.list');
      const arriving = moves.filter(({ to }) => to === id).length;
      const { broker } = await client.call('broker.show', { id });
      if (broker[mode] === undefined)
        throw new EvenkeelError(
          'refused',
          `the ${mode} of ${id} ended during the wait: begin it again, with a longer --for`,
        );
      if (mode === 'maintenance' && moves.every(({ from }) => from !== id))
        await refuseIfStuck(session, broker);
      const left = arriving + (mode === 'maintenance' ? broker.leaders : 0);
      const text = `${id}: ${counted(broker.leaders, 'leader')}, ${counted(arriving, 'move')} to it`;
      return { done: left === 0, text, left };
    },
    ...(mode === 'maintenance' && { reasons: () => waitingReasons(client, () => true) }),
    afterwards: `${id} stays ${MODE_WORDS[mode]}`,
  });
}

/** Ends a wait in which the broker has handed over all that it can, and leads a shard that has only one copy. */
async function refuseIfStuck(
  { client }: Session,
  { id, drain, leaders, ledAlone }: BrokerItem,
): Promise<void> {
  if (drain || leaders === 0 || leaders > ledAlone.count) return;
  const single = (await knownResources(client))
    .filter(({ replicationFactor }) => replicationFactor === 1)
    .map(resourceKey);
  const shard = ledAlone.shards.find((each) => single.includes(splitShard(each).resource));
  if (shard === undefined) return;
  throw new EvenkeelError(
    'refused',
    `${id} stays in maintenance, but has the only copy of ${shard}, which is not served while ${id} is down: move the shard, or raise its replication factor`,
  );
}

async function end(session: Session, id: string, mode: Mode, { wait }: WaitOptions): Promise<void> {
  const answer = await session.client.call(`broker.${MODE_ENDS[mode]}`, { id });
  session.done(`${id} ${answer.wasOn ? 'is no longer' : 'was not'} ${MODE_WORDS[mode]}`, answer, [id]);
  if (wait !== true) return;
  const afterwards = `the ${mode} has ended all the same`;
  await waitUntilLevel(
    session,
    id,
    (broker) => isServing(broker) && broker.connected === true && broker.outOfSync === 0,
    afterwards,
  );
}
