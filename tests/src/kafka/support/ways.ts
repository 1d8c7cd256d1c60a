// Lets a test of runs serve both ways to Kafka.
import { afterEach, beforeEach, describe, it } from 'vitest';
import { WAYS, type Way } from '../../../../src/kafka/index.ts';
import type { AdminMaker } from '../../../../src/kafka/run/client.ts';
import { clientOver } from '../../../../src/kafka/run/direct/client.ts';
import { ToolAdmin } from '../../../../src/kafka/run/tools/admin.ts';
import type { Clock } from '../../../../src/platform/clock.ts';
import { fakeTransport } from './fake-brokers.ts';
import type { FakeKafka } from './fake-kafka.ts';
import { ToolCall, type Call } from './fake-tools.ts';

/** The way that a new `Operator` takes. */
export const current: { way: Way } = { way: 'tools' };

/** Like `describe`, once for each way. The body gets an `it` for tests that are about Kafka's tools. */
export function describeBothWays(name: string, body: (itWithTools: typeof it, way: Way) => void): void {
  const never = Object.assign(() => {}, { each: () => () => {} }) as unknown as typeof it;
  describe.each(WAYS)(`${name} (%s)`, (way) => {
    beforeEach(() => void (current.way = way));
    afterEach(() => void (current.way = 'tools'));
    body(way === 'tools' ? it : never, way);
  });
}

interface Machine {
  readonly clock: Clock;
  readonly missing?: ReadonlySet<string>;
  readonly readRequest: () => string;
  readonly note: (text: string) => void;
  /** Makes each call. */
  readonly make: (call: Call) => Promise<ReturnType<Call['run']>>;
}

export function adminMakerFor(
  way: Way,
  kafka: FakeKafka,
  { clock, missing, readRequest, note, make }: Machine,
): AdminMaker {
  if (way === 'direct') {
    const bootstrapServer = [...kafka.brokers.keys()].map((id) => `kafka:${id}`).join();
    return clientOver(fakeTransport(kafka, make), { bootstrapServer, env: {}, clock, note }).forRun([]);
  }
  return (workspace, signal) =>
    new ToolAdmin(
      {
        has: (tool) => missing?.has(tool) !== true,
        run: (tool, args) => make(new ToolCall(kafka, tool, args, readRequest)),
      },
      workspace,
      signal,
    );
}
