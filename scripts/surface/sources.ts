import * as z from 'zod';
import { buildProgram, processEnvironment } from '../../src/cli/index.ts';
import { CLIENT_VARIABLES } from '../../src/cli/framework/connection.ts';
import { SERVE_OPTIONS } from '../../src/config.ts';
import { ERRORS } from '../../src/errors.ts';
import { createProcessMetrics, LOOP_DELAY, METRICS } from '../../src/metrics/index.ts';
import { BROKER_PATH } from '../../src/protocol/index.ts';
import { defineServe } from '../../src/serve.ts';
import { PATH_ROLES } from '../../src/wire/http/admit.ts';
import { RPC_METHODS } from '../../src/wire/index.ts';
import { answering, ENVELOPE, fieldsOf, withoutAlias } from '../answer-schema.ts';
import { exportLines } from './exports.mjs';
import { commandLines, errorLines, methodLines, metricLines, routeLines, schemaLines } from './lists.ts';

/** Returns the lines of each list of the record, as the sources and the build in `root` have them. */
export async function offeredLists(root: string): Promise<Record<string, string[]>> {
  const program = buildProgram(processEnvironment(), [{ name: 'serve', load: async () => defineServe }]);
  for (const noun of program.commands) await noun.loadAll();
  return {
    commands: commandLines(program),
    answers: [
      ...schemaLines('* answer', ENVELOPE),
      ...(await answering(program)).map(withoutAlias).flatMap(answerLines),
    ],
    errors: errorLines(ERRORS),
    variables: [...SERVE_OPTIONS.map(({ environment }) => environment), ...CLIENT_VARIABLES],
    rpc: RPC_METHODS.flatMap(methodLines),
    routes: [...RPC_METHODS.flatMap(routeLines), ...PATH_ROLES.keys(), '/rpc', BROKER_PATH],
    metrics: [
      ...[...Object.values(METRICS).flat(), LOOP_DELAY].flatMap(metricLines),
      ...(await runtimeMetrics()),
    ],
    ...(await exportLines(root)),
  };
}

const RPC_FIELDS = new Set(RPC_METHODS.flatMap(({ answer }) => Object.values(answer.shape)));

/** The fields that a command prints with `-o json`. Those that it takes from a method are spelled out in rpc.txt. */
function answerLines(command: string): string[] {
  const path = `${command} answer`;
  return fieldsOf(command).flatMap(({ shape }) =>
    Object.entries(shape).flatMap(([key, field]) =>
      RPC_FIELDS.has(field) ? `${path}.${key}` : schemaLines(path, z.object({ [key]: field })),
    ),
  );
}

/** The metrics of Node itself. Those of the process are left out, because they differ between operating systems. */
async function runtimeMetrics(): Promise<string[]> {
  const text = await createProcessMetrics('n1').exposition();
  return text.match(/(?<=^# TYPE )nodejs_\w+/gm) ?? [];
}
