import { ErrorCode } from '../../protocol/errors.ts';
import { throwIfFailed } from '../client/errors.ts';
import type { LocalClient } from '../client/local/local-client.ts';
import type { NewTopic } from '../client/resources/topics.ts';
import type { TopicConfigs } from '../common/config/config-types.ts';
import { rejectUnknownTopicConfigs } from '../common/config/topic-keys.ts';
import { codedError } from '../common/text/coded-errors.ts';
import { integerOf, objectOf, readOptions, stringOf } from './read-options.ts';
import type { KafkaRelease } from './releases/kafka-release.ts';

export type TopicOptions = Omit<NewTopic, 'name' | 'configs'> & { readonly configs?: TopicConfigs };
/** Maps topic names to a partition count or to topic options. */
export type StartTopics = Readonly<{ [name: string]: number | TopicOptions }>;

const TOPIC_OPTIONS = { numPartitions: integerOf, replicationFactor: integerOf, configs: configsOf };

function configsOf(name: string, given: unknown): Record<string, string> {
  return Object.fromEntries(Object.entries(objectOf(name, given)).map(([key, value]) => [key, String(value)]));
}

export function newTopic(
  whose: string,
  name: string,
  given: TopicOptions,
  release: KafkaRelease | undefined,
): NewTopic {
  const options = readOptions(whose, given, TOPIC_OPTIONS);
  const configs = Object.entries(options.configs ?? {});
  rejectUnknownTopicConfigs(Object.fromEntries(configs.filter(([key]) => !release?.configs.hasTopicConfig(key))));
  return { name: stringOf('name', name), ...options };
}

/** Converts the `topics` option to topic definitions. Throws for misspelt options, before the broker starts. */
export function newTopics(topics: StartTopics, release: KafkaRelease | undefined): NewTopic[] {
  return Object.entries(topics).map(([name, given]) => {
    const options = typeof given === 'object' ? given : { numPartitions: given };
    if (typeof options.numPartitions === 'string') {
      throw codedError(
        'INVALID_ARGUMENT',
        `topics must be { name: partitions }, as in { orders: 3 }, not ${JSON.stringify(topics)}`,
      );
    }
    return newTopic(`topic ${name}`, name, options, release);
  });
}

/** Creates the topics that do not exist yet, and leaves existing topics unchanged. */
export async function createMissingTopics(
  client: Pick<LocalClient, 'createTopics'>,
  topics: readonly NewTopic[],
): Promise<void> {
  if (topics.length === 0) return;
  for (const created of await client.createTopics(topics)) {
    if (created.errorCode !== ErrorCode.TOPIC_ALREADY_EXISTS) {
      throwIfFailed(created, `CreateTopics for ${created.name}`);
    }
  }
}
