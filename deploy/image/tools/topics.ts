/** `kafka-topics`. */
import { ConfigResourceType, ConfigSource } from '../../../protocol/constants.ts';
import { ErrorCode, KafkaError } from '../../../protocol/errors.ts';
import { DELETE_TOPICS } from '../../../protocol/schema/20-delete-topics.ts';
import {
  DESCRIBE_TOPIC_PARTITIONS,
  type describeTopicPartitionsResponse,
} from '../../../protocol/schema/75-describe-topic-partitions.ts';
import type { Decoded } from '../../../protocol/schema/table.ts';
import { addPartitions } from '../../../src/admin/partitions.ts';
import { parseAssignment } from '../../../src/cli/commands/arguments.ts';
import type { Session } from '../../../src/cli/commands/session.ts';
import { ExitCode } from '../../../src/cli/exit-code.ts';
import type { Cluster } from '../../../src/client/cluster.ts';
import { throwIfFailed } from '../../../src/client/errors.ts';
import { describeConfigs } from '../../../src/client/resources/configs.ts';
import { createTopic } from '../../../src/client/resources/topics.ts';
import {
  CONNECTION,
  connectionOf,
  includeList,
  type Options,
  parseAction,
  positiveInteger,
  print,
  type Tool,
  whenConnected,
} from './options.ts';

type Page = Decoded<typeof describeTopicPartitionsResponse>;
type Partition = Page['topics'][number]['partitions'][number];

/** The options of `--describe` that select partitions. */
const FILTERS: Readonly<Record<string, (partition: Partition, minIsr: number) => boolean>> = {
  'under-replicated-partitions': ({ isrNodes, replicaNodes }) => isrNodes.length < replicaNodes.length,
  'unavailable-partitions': ({ leaderId }) => leaderId < 0,
  'under-min-isr-partitions': ({ leaderId, isrNodes }, minIsr) => leaderId < 0 || isrNodes.length < minIsr,
  'at-min-isr-partitions': ({ isrNodes }, minIsr) => isrNodes.length === minIsr,
};

const ACTIONS = {
  list: { run: list, options: ['exclude-internal'] },
  describe: { run: describe, options: ['exclude-internal', 'if-exists', ...Object.keys(FILTERS)] },
  create: { run: create, options: ['partitions=', 'replication-factor=', 'config=', 'if-not-exists'] },
  alter: { run: alter, options: ['partitions=', 'if-exists'] },
  delete: { run: remove, options: ['if-exists'] },
};

export const topics: Tool = (args, environment) => {
  const { action, options } = parseAction(args, [...CONNECTION, 'topic='], ACTIONS);
  return whenConnected(connectionOf(options), environment, (session) =>
    action.run(session, options).catch((failure: unknown) => {
      if (!(failure instanceof KafkaError)) throw failure;
      print(session, `Error while executing topic command : ${failure.message}`);
      return ExitCode.FAILED;
    }),
  );
};

async function list(session: Session, options: Options): Promise<void> {
  print(session, (await matching(session.cluster, options)).join('\n'));
}

async function create(session: Session, options: Options): Promise<void> {
  const name = options.required('topic');
  const count = (option: string) =>
    options.has(option) ? positiveInteger(options.required(option), `--${option}`) : -1;
  const configs = Object.fromEntries(options.all('config').map(parseAssignment));
  const topic = { name, numPartitions: count('partitions'), replicationFactor: count('replication-factor'), configs };
  if (/[._]/.test(name)) {
    // Init scripts drop this line with `grep -v "WARNING: Due to limitations in metric names,"`.
    print(
      session,
      `WARNING: Due to limitations in metric names, no other topic may differ from ${name} only in '.' and '_'.`,
    );
  }
  const created = await createTopic(session.cluster, topic);
  if (created.errorCode === ErrorCode.TOPIC_ALREADY_EXISTS && options.has('if-not-exists')) return;
  throwIfFailed(created, `topic ${name}`);
  print(session, `Created topic ${name}.`);
}

async function alter({ cluster }: Session, options: Options): Promise<void> {
  options.required('topic');
  const count = positiveInteger(options.required('partitions'), '--partitions');
  for (const name of await existing(cluster, options)) await addPartitions(cluster, name, count);
}

async function remove({ cluster }: Session, options: Options): Promise<void> {
  options.required('topic');
  const topics = (await existing(cluster, options)).map((name) => ({ name }));
  const body = { topics, timeoutMs: cluster.config.requestTimeoutMs };
  const { responses } = await (await cluster.any()).send(DELETE_TOPICS, body);
  for (const response of responses) throwIfFailed(response, `topic ${response.name}`);
}

async function describe(session: Session, options: Options): Promise<void> {
  const { cluster } = session;
  const filters = Object.entries(FILTERS).flatMap(([option, filter]) => (options.has(option) ? filter : []));
  for (const name of await existing(cluster, options)) {
    const { topicId, partitions } = await partitionsOf(cluster, name);
    const configs = await describeConfigs(cluster, { type: ConfigResourceType.TOPIC, name });
    const minIsr = Number(configs.find((config) => config.name === 'min.insync.replicas')?.value);
    const set = configs.filter(({ configSource }) => configSource !== ConfigSource.DEFAULT_CONFIG);
    if (filters.length === 0) {
      const sizes = `PartitionCount: ${partitions.length}\tReplicationFactor: ${partitions[0]?.replicaNodes.length}`;
      const values = set.map((config) => `${config.name}=${config.value}`).sort();
      print(session, `Topic: ${name}\tTopicId: ${topicId}\t${sizes}\tConfigs: ${values}`);
    }
    for (const each of partitions) {
      if (filters.length > 0 && !filters.some((filter) => filter(each, minIsr))) continue;
      const leader = `Partition: ${each.partitionIndex}\tLeader: ${each.leaderId < 0 ? 'none' : each.leaderId}`;
      const eligible = `Elr: ${each.eligibleLeaderReplicas ?? 'N/A'}\tLastKnownElr: ${each.lastKnownElr ?? 'N/A'}`;
      print(session, `\tTopic: ${name}\t${leader}\tReplicas: ${each.replicaNodes}\tIsr: ${each.isrNodes}\t${eligible}`);
    }
  }
}

async function partitionsOf(cluster: Cluster, name: string) {
  const partitions: Partition[] = [];
  for (let cursor: Page['nextCursor'] = null; ;) {
    const page: Page = await (await cluster.any()).send(DESCRIBE_TOPIC_PARTITIONS, { topics: [{ name }], cursor });
    const topic = page.topics[0]!;
    throwIfFailed(topic, `topic ${name}`);
    partitions.push(...topic.partitions);
    cursor = page.nextCursor;
    if (cursor === null) return { topicId: topic.topicId, partitions };
  }
}

/** The sorted names that match `--topic`. */
async function matching(cluster: Cluster, options: Options): Promise<string[]> {
  const pattern = includeList(options.optional('topic'));
  const { topics: all } = await cluster.metadata(null);
  const shown = all.filter(({ isInternal }) => !(isInternal && options.has('exclude-internal')));
  return shown.flatMap(({ name }) => (pattern.test(name!) ? name! : [])).sort();
}

async function existing(cluster: Cluster, options: Options): Promise<string[]> {
  const names = await matching(cluster, options);
  if (names.length > 0 || !options.has('topic') || options.has('if-exists')) return names;
  // Scripts that wait for a topic match this whole message.
  throw new KafkaError('UNKNOWN_TOPIC_OR_PARTITION', `Topic '${options.required('topic')}' does not exist as expected`);
}
