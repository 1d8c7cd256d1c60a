import type { ClientOptions, KafkaClient } from '../client.ts';
import { ToolAdmin } from './admin.ts';
import { toolsWithFallback } from './bootstrap.ts';
import { listWithTools } from './listings.ts';
import { findTools } from './tools.ts';
import { confirmTopic, runTopicCommand, topicArguments } from './topic-command.ts';

/** Returns a client that starts one of Kafka's tools for each call. */
export function toolClient(options: ClientOptions): KafkaClient {
  return {
    list: (wanted, leniency) => listWithTools(options, wanted, leniency),
    async writeTopic(name, topic, configs) {
      const tools = findTools(options, []);
      await runTopicCommand(tools, topicArguments(name, topic, configs));
      await confirmTopic(tools, name, topic.replicas.length);
    },
    forRun(saved) {
      const tools = toolsWithFallback(options, saved);
      return (workspace, signal) => new ToolAdmin(tools, workspace, signal);
    },
    close: () => Promise.resolve(),
  };
}
