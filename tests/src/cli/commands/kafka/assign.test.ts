import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { runCli } from '../../../../support/worlds/cli.ts';
import { brokersText, describeText, onRacks, topic } from '../../../kafka/support/clusters.ts';

const TOOL = `#!/bin/sh
case $0$* in
  *api-versions*) cat "$HOME/brokers" ;;
  *--describe?--topic*) cat "$HOME/after" ;;
  *--describe*) cat "$HOME/topics" ;;
  *) echo "$*" >>"$HOME/calls"; cat "$HOME/answer" ;;
esac
`;

let home = '';
const write = (name: string, text: string) => writeFileSync(join(home, name), text, { mode: 0o755 });
const calls = () => readFileSync(join(home, 'calls'), 'utf8');
const assign = (words: string) =>
  runCli(`kafka assign --bootstrap-server k:1 ${words}`.split(' '), {
    env: { PATH: process.env['PATH']!, HOME: home, KAFKA_BIN: home },
  });

beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), 'evenkeel-assign-'));
  for (const name of ['kafka-topics.sh', 'kafka-broker-api-versions.sh']) write(name, TOOL);
  for (const name of ['calls', 'answer', 'after']) write(name, '');
  write('brokers', brokersText(onRacks('abcab')));
  write(
    'topics',
    describeText([
      ...topic('a.b', '1,2 2,1'),
      ...topic('mixed', '3,4 5'),
      ...topic('__consumer_offsets', '4'),
    ]),
  );
});
afterEach(() => rmSync(home, { recursive: true }));

describe('kafka assign', () => {
  it("prints Kafka's command and the price, and runs the same command if asked", async () => {
    write('topics', '');
    write('after', describeText(topic('new', '1 '.repeat(60))));
    const words =
      '--topic new --partitions 60 --replication-factor 3 --zone-policy broker --topic-config min.insync.replicas=2';
    const { out, note } = await assign(words);
    expect(out).toMatch(
      /kafka-topics.sh --bootstrap-server k:1 --create --topic new --config min.insync.replicas=2 --replica-assignment [\d:,]+\n$/,
    );
    expect(note).toMatch(/NO WRITES +NO COPY\na +60 +12 +12 +0\n[^]*24 partitions on fewer racks/);
    expect(calls()).toBe('');
    expect((await assign(`${words} --execute`)).code).toBe(0);
    expect(`${home}/kafka-topics.sh ${calls()}`).toBe(out);
  });

  it('grows only the named topic, after a warning and with consent', async () => {
    write('after', describeText(topic('a.b', '1 '.repeat(5))));
    const words = '--topic a.b --partitions 5 --execute';
    expect((await assign(words)).note).toMatch(/warning: .* keys of a.b move[^]*add --yes/);
    expect(calls()).toBe('');
    expect((await assign(`${words} --yes`)).note).toContain('done: a.b has 5 partitions');
    expect(calls()).toMatch(
      /--alter --topic a\[\.\]b --partitions 5 --replica-assignment 1:2,2:1(,[345]:[345]){3}\n$/,
    );
  });

  it("passes on Kafka's refusal, whatever the exit code of its tool", async () => {
    write('answer', "Error while executing topic command : Topic 'new' already exists.\n");
    const { code, note } = await assign('--topic new --partitions 1 --replication-factor 1 --execute');
    expect([code > 0, note]).toEqual([true, expect.stringContaining('already exists')]);
  });

  it('is not done until Kafka lists the topic, and warns of too few replicas', async () => {
    const { note } = await assign(
      '--topic new --partitions 2 --replication-factor 1 --min-insync-replicas 2 --execute',
    );
    expect(note).toMatch(/may refuse all writes[^]*does not list new with 2 partitions/);
  });

  it.each([
    ['--topic a.b --partitions 2', 'give --partitions a larger total'],
    ['--topic a.b --partitions 3 --replication-factor 3', 'has 2 replicas, and so must'],
    ['--topic a.b --partitions 3 --topic-config a=b', 'use kafka-configs'],
    ['--topic typo --partitions 3', 'there is no topic typo'],
    ['--topic mixed --partitions 3', 'differ in their number of replicas'],
    ['--topic __consumer_offsets --partitions 3', 'must not grow'],
    ['--topic a;b --partitions 3', 'The name of a topic'],
    ['--partitions 3 --replication-factor 1', '--execute needs --topic'],
  ])('refuses %s', async (words, cause) => {
    const { code, note } = await assign(`${words} --execute --yes`);
    expect([code > 0, note, calls()]).toEqual([true, expect.stringContaining(cause), '']);
  });
});
