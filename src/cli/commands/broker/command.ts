import { brokerTable, brokerText } from './table.ts';
import { viewCommand } from '../../framework/cluster-command.ts';
import type { CliCommand } from '../../framework/command.ts';
import type { CliEnvironment } from '../../framework/environment.ts';

export function defineBroker(noun: CliCommand, environment: CliEnvironment): void {
  viewCommand(
    noun
      .command('list')
      .description('list brokers with their leaderships and copies')
      .printsNames()
      .example('broker list', 'broker list --watch'),
    environment,
    async ({ client }) => {
      const data = await client.call('broker.list');
      return {
        data,
        names: data.items.map(({ id }) => id),
        text: (wide) => brokerTable(data.items, data.nowMs, wide),
      };
    },
  );
  viewCommand(
    noun.command('show <broker>').description('show one broker').printsNames().example('broker show b2'),
    environment,
    async ({ client }, _options, [id = '']) => {
      const data = await client.call('broker.show', { id });
      return {
        data,
        names: [id],
        text: () => brokerText(data.broker, data.nowMs, environment.clock.wallNow()),
      };
    },
  );
  noun.lazily(
    async () => (await import('./set.ts')).addSet(noun, environment),
    async () => (await import('./modes.ts')).addModes(noun, environment),
    async () => (await import('./can-stop.ts')).addCanStop(noun, environment),
    async () => (await import('./drain.ts')).addDrain(noun, environment),
    async () => (await import('./remove.ts')).addRemove(noun, environment),
    async () => (await import('./remove.ts')).addDismiss(noun, environment),
    async () => (await import('./evict.ts')).addEviction(noun, environment),
    async () => (await import('./run.ts')).addBrokerRun(noun, environment),
    async () => (await import('./check.ts')).addBrokerCheck(noun, environment),
    async () => (await import('./data.ts')).addBrokerData(noun, environment),
    async () => (await import('./set-aside.ts')).addSetAside(noun, environment),
    async () => (await import('./append-kept.ts')).addAppendKept(noun, environment),
  );
}
