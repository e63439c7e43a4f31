/** `kafka-console-consumer`. */
import { randomInt } from 'node:crypto';
import { UsageError } from '../../../src/cli/commands/arguments.ts';
import { clientProperties } from '../../../src/cli/commands/client-properties.ts';
import type { Session } from '../../../src/cli/commands/session.ts';
import { isInterrupted } from '../../../src/cli/commands/standard-output.ts';
import { isTransientFailure } from '../../../src/client/cluster.ts';
import { PartitionReader } from '../../../src/client/consume/partition-reader.ts';
import { GroupConsumer } from '../../../src/client/groups/group-consumer.ts';
import { type Formatter, formatterOf } from './formatter.ts';
import { CONNECTION, choice, Options, type Tool, topicPattern, whenConnected } from './options.ts';

const OPTIONS = [
  'topic=',
  'include=',
  'partition=',
  'offset=',
  'group=',
  'from-beginning',
  'max-messages=',
  'timeout-ms=',
  'isolation-level=',
  'command-property=',
  'formatter=',
  'formatter-property=',
  'key-deserializer=',
  'value-deserializer=',
];
/** Kafka 4 has removed or deprecated these names, but most tutorials use them. */
const OLD_NAMES = ['whitelist=', 'consumer.config=', 'consumer-property=', 'property='];

export const consoleConsumer: Tool = (args, environment) => {
  const options = new Options(args, [...CONNECTION, ...OPTIONS, ...OLD_NAMES]);
  const formatter = formatterOf(options);
  options.oneOf(['topic', 'include', 'whitelist']);
  if (options.has('offset')) options.required('partition');
  const file = options.optional('command-config', 'consumer.config');
  const set = options.all('command-property', 'consumer-property');
  const properties = new Map([
    ['client.id', 'console-consumer'],
    ['group.protocol', 'classic'],
    ...clientProperties({ set, ...(file !== undefined && { commandConfig: file }) }, environment.env),
  ]);
  const connection = { servers: options.required('bootstrap-server'), file, properties };
  return whenConnected(connection, environment, async (session) => {
    const consumer = await openConsumer(session, options, properties);
    try {
      const count = await printMessages(session, options, consumer, formatter);
      // Scripts read the count from this line.
      session.stderr.write(`Processed a total of ${count} messages\n`);
    } finally {
      if (consumer instanceof GroupConsumer) await consumer.close();
    }
  });
};

async function openConsumer({ cluster }: Session, options: Options, properties: ReadonlyMap<string, string>) {
  const level = options.optional('isolation-level') ?? properties.get('isolation.level') ?? 'read_uncommitted';
  const isolation = choice(level, ['read_uncommitted', 'read_committed']);
  const reset = options.has('from-beginning') ? 'earliest' : (properties.get('auto.offset.reset') ?? 'latest');
  const offsetReset = choice(reset, ['earliest', 'latest']);
  const groupId = options.optional('group') ?? properties.get('group.id');
  // Tutorials often start the consumer first, which creates the topic.
  await cluster.metadata(options.all('topic'), properties.get('allow.auto.create.topics') !== 'false');
  const partition = options.integer('partition');
  if (partition === undefined) {
    const include = options.optional('include', 'whitelist');
    const pattern = include === undefined ? undefined : topicPattern(include);
    return new GroupConsumer(cluster, {
      groupId: groupId ?? `console-consumer-${randomInt(100_000)}`,
      topics: pattern
        ? { matching: async (all) => all.filter((name) => pattern.test(name)) }
        : [options.required('topic')],
      autoCommit: groupId !== undefined && properties.get('enable.auto.commit') !== 'false',
      isolation,
      offsetReset,
    });
  }
  if (groupId !== undefined) throw new UsageError('a group cannot be used with --partition');
  const start = options.optional('offset') ?? offsetReset;
  const isNumber = /^\d+$/.test(start);
  const reader = new PartitionReader(cluster, {
    isolation,
    offsetReset: isNumber ? offsetReset : choice(start, ['earliest', 'latest']),
  });
  reader.assign([{ topic: options.required('topic'), partition, offset: isNumber ? Number(start) : -1 }]);
  return reader;
}

/** Resolves to the number of messages printed. As in Kafka, reaching `--timeout-ms` is no failure. */
async function printMessages(
  session: Session,
  options: Options,
  consumer: GroupConsumer | PartitionReader,
  format: Formatter,
) {
  const { cluster, output } = session;
  const { clock } = cluster.ports;
  const limit = (option: string, value = options.integer(option) ?? -1) => (value < 0 ? Infinity : value);
  const maxMessages = limit('max-messages');
  const timeoutMs = limit('timeout-ms');
  const signal = session.printSignal();
  let count = 0;
  let lastMessageMs = clock.monotonic();
  while (!signal.aborted && count < maxMessages && clock.monotonic() - lastMessageMs <= timeoutMs) {
    const batches = await consumer.poll().catch((failure: unknown) => {
      if (!isTransientFailure(failure)) throw failure;
      return [];
    });
    const messages = batches.flatMap((batch) => batch.messages);
    let printed = 0;
    try {
      for (const message of messages.slice(0, maxMessages - count)) {
        if (!(await output.raw(await format(message, cluster)))) return count + printed;
        printed += 1;
        lastMessageMs = clock.monotonic();
      }
    } finally {
      // Rewind each partition to its first unprinted message, so that the group does not commit past it.
      for (const message of messages.slice(printed).reverse()) consumer.seek(message, message.offset);
    }
    count += printed;
  }

  const hasEnd = Number.isFinite(maxMessages) || Number.isFinite(timeoutMs);
  if (hasEnd && count < maxMessages && isInterrupted(signal)) throw signal.reason;
  return count;
}
