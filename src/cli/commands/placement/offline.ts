import { Option } from 'commander';
import {
  type WhatIfStep,
  DEFAULT_MAX_PASSES,
  EventRefused,
  outageText,
  planFile,
  simulate,
  type Phase,
  type WhatIfEvent,
  type Simulation,
} from '../../../../placement/what-if/index.ts';
import { objectivePartsOf, resourceKey, type ClusterFile } from '../../../../placement/model/index.ts';
import { AdminClient } from '../../../client/admin/admin-client.ts';
import { EvenkeelError } from '../../../errors.ts';
import { sourceOf } from '../../../platform/encoding/text-file.ts';
import { areServices, MoveCount, wordingFor } from '../../../views/index.ts';
import { parseCount } from '../../framework/arguments.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import { simulatedTable } from '../history/table.ts';
import { counted, outputOption, table, type Column, type Format } from '../../framework/output/output.ts';
import { isSmall, levelsText, rankedLevelsText } from './levels-text.ts';
import { measureStanding } from './file-standing.ts';
import { omitsZeros, omitZerosOption, type ZerosOptions } from './zeros.ts';
import { findingsLines, layoutText, planText } from './plan-text.ts';
import { CliExit } from '../../framework/run.ts';
import { addConnectionOptions, resolveConnection } from '../../framework/connection.ts';
import { exportCluster, readClusterFile } from '../cluster/import-export.ts';
import type { CliCommand } from '../../framework/command.ts';
import { withProgress } from '../../framework/output/planning.ts';
import { print } from '../../framework/output/print.ts';
import { durationText } from '../../../views/duration.ts';

/** The exit code of a simulation that still has moves to make after its last pass. */
const NOT_SETTLED = 1;

interface OfflineOptions extends ZerosOptions {
  readonly fresh?: true;
  readonly output: Format;
}

interface SimulateOptions extends OfflineOptions {
  readonly file?: string;
  readonly live?: true;
  readonly history?: true;
  readonly events?: string;
  readonly maxPasses?: number;
}

/** Defines `plan`, which runs the planner without a cluster (`docs/reference/cluster-file.md`). */
export function definePlan(command: CliCommand, environment: CliEnvironment): void {
  command
    .example('plan -f cluster.json')
    .requiredOption('-f, --file <path>', 'the cluster file; - is standard input')
    .option('--fresh', "make a new layout in place of the cluster's")
    .addOption(omitZerosOption())
    .addOption(outputOption('wide'))
    .action(async (options: OfflineOptions & { file: string }) => {
      const cluster = await readClusterFile(environment, options.file, options);
      const found = withProgress(environment, () =>
        planFile(cluster, { omitZeros: omitsZeros(options.output, options) }),
      );
      const count = new MoveCount();
      for (const move of found.moves) count.add(move);
      const objectiveParts = objectivePartsOf(found.layout);
      const data = { ...found, objectiveParts, totals: count.totals(), paused: cluster.policy.paused };
      const ofServices = areServices(byKey(cluster));
      print(command, environment, {
        data,
        text: (wide) => planText(data, wide, { hasReasons: true, ofServices }),
      });
    });
}

export function defineSimulate(command: CliCommand, environment: CliEnvironment): void {
  addConnectionOptions(command)
    .usage('[options] --file <path> | --live')
    .example('simulate -f cluster.json', 'simulate --live --events events.json')
    .option('-f, --file <path>', 'the cluster file; - is standard input')
    .addOption(new Option('--live', 'start with the state of a running cluster').conflicts('file'))
    .option('--events <path>', 'file of events that happen to the cluster, one after the other')
    .option('--history', 'print what happens, when and why, as evenkeel history would')
    .option('--max-passes <n>', `the most passes after each event (${DEFAULT_MAX_PASSES})`, parseCount)
    .option('--fresh', "make a new layout in place of the cluster's")
    .addOption(omitZerosOption())
    .addOption(outputOption('wide'))
    .action(async (options: SimulateOptions) => {
      if (options.file === undefined && options.live !== true) {
        command.error('error: give a cluster file with -f, or start from a running cluster with --live');
      }
      if (options.file === '-' && options.events === '-') {
        command.error('error: -f and --events cannot both be standard input');
      }
      await runSimulate(command, environment, options);
    });
}

async function runSimulate(
  command: CliCommand,
  environment: CliEnvironment,
  options: SimulateOptions,
): Promise<void> {
  const { events: path, maxPasses = DEFAULT_MAX_PASSES } = options;
  const file = await chooseStart(command, environment, options);
  const events = path === undefined ? [] : await readEvents(environment, path, file);
  const recorded = options.history && (await import('../../../apply/index.ts')).simulatedHistory(file);
  const simulation = tellRefusal(sourceOf(path ?? ''), () =>
    simulate(file, {
      events,
      maxPasses,
      observer: recorded?.observer,
      omitZeros: omitsZeros(options.output, options),
    }),
  );
  const history = recorded?.rows.map(wordingFor(byKey(file)));
  print(command, environment, {
    data: { ...simulation, ...(history && { history }) },
    text: (wide) => (history ? simulatedTable(history) : simulationText(simulation, events, wide)),
  });
  if (simulation.settled) return;
  environment.note(`moves remain after ${maxPasses} passes; raise --max-passes\n`);
  throw new CliExit(NOT_SETTLED);
}

async function chooseStart(
  command: CliCommand,
  environment: CliEnvironment,
  options: SimulateOptions,
): Promise<ClusterFile> {
  if (options.file !== undefined) return readClusterFile(environment, options.file, options);
  const client = new AdminClient(await resolveConnection(command, environment));
  try {
    const files = await import('../../../cluster-file/index.ts');
    return files.readClusterFile(await exportCluster(client), 'the export', options);
  } finally {
    client.close();
  }
}

async function readEvents(
  environment: CliEnvironment,
  path: string,
  file: ClusterFile,
): Promise<readonly WhatIfEvent[]> {
  const { checkEventLimits, parseEvents } = await import('../../../cluster-file/index.ts');
  const events = parseEvents(await environment.readText(path), sourceOf(path));
  checkEventLimits(file, events, sourceOf(path));
  return events;
}

function tellRefusal(source: string, run: () => Simulation): Simulation {
  try {
    return run();
  } catch (error) {
    if (error instanceof EventRefused)
      throw new EvenkeelError('invalid_argument', `${source}: ${error.message}`);
    throw error;
  }
}

const STEP_COLUMNS: readonly Column<WhatIfStep>[] = [
  { name: 'PASS', cell: ({ pass }) => pass },
  { name: 'STEP', cell: ({ step }) => step },
  { name: 'SHARD', cell: ({ shard }) => shard },
  { name: 'ROLE', cell: ({ role }) => role },
  { name: 'FROM', cell: ({ from }) => from },
  { name: 'TO', cell: ({ to }) => to },
  { name: 'DROPS', cell: ({ drops }) => drops },
  { name: 'REASON', cell: ({ reason }) => reason },
  { name: 'COPIES', cell: ({ copies }) => copies },
];

function simulationText(simulation: Simulation, events: readonly WhatIfEvent[], wide: boolean): string {
  const phases = simulation.phases.map((phase, i) => phaseText(phase, events[i - 1], wide));
  const end = simulation.settled ? 'converged' : 'not converged';
  const total = `in all: ${end} after ${counted(simulation.passes, 'pass', 'passes')}`;
  const outages = (simulation.outages ?? []).map((outage) => `warning: ${outageText(outage, durationText)}`);
  const summary = [...outages, ...(events.length === 0 ? [] : [total])].join('\n');
  return [...phases, summary].filter(Boolean).join('\n\n');
}

function phaseText(phase: Phase, event: WhatIfEvent | undefined, wide: boolean): string {
  const leaderMoves = phase.moves.filter(({ role }) => role === 'leader').length;
  const promotions = phase.steps.filter(({ step }) => step === 'promote').length;
  const fewest = `(fewest possible: ${phase.minimumLeaderMoves ?? 'unknown'})`;
  const ofServices = areServices(byKey(phase.cluster));
  return [
    event === undefined ? 'start' : `event ${JSON.stringify(event.source)}`,
    ...phase.layouts.map((layout) => layoutText(layout, { ofServices })),
    phase.steps.length === 0 ? 'nothing is written' : table(STEP_COLUMNS, phase.steps),
    ...findingsLines(phase),
    '',
    isSmall(phase.levels)
      ? levelsText(phase.levels, ofServices)
      : rankedLevelsText(phase.levels, measureStanding(phase.cluster), wide, ofServices),
    ofServices
      ? `moves: ${leaderMoves} ${fewest}, failovers: ${promotions}`
      : `leader moves: ${leaderMoves} ${fewest}, copy moves: ${phase.moves.length - leaderMoves}, promotions: ${promotions}`,
    `${phase.settled ? 'converged' : 'not converged'} after ${counted(phase.passes, 'pass', 'passes')}, at ${durationText(phase.virtualMs)}`,
  ].join('\n');
}

function byKey({ brokers, resources }: ClusterFile): Parameters<typeof wordingFor>[0] {
  return {
    brokers: new Map(brokers.map((row) => [row.id, row])),
    resources: new Map(resources.map((row) => [resourceKey(row), row])),
  };
}
