import { ErrorCode } from '../../protocol/errors.ts';
import { throwIfFailed } from '../client/errors.ts';
import type { LocalClient } from '../client/local/local-client.ts';
import type { NewTopic } from '../client/topics.ts';
import { refuseUnknown } from '../common/collections/refuse-unknown.ts';
import { refuseUnknownTopicConfigs } from '../common/config/topic-keys.ts';

export type TopicOptions = Omit<NewTopic, 'name'>;
/** Topics by name, with the number of partitions or further options. */
export type StartTopics = Readonly<{ [name: string]: number | TopicOptions }>;

const TOPIC_OPTIONS = ['numPartitions', 'replicationFactor', 'configs'];

export function checkTopicOptions(whose: string, options: TopicOptions): void {
  refuseUnknown(whose, options, TOPIC_OPTIONS);
  refuseUnknownTopicConfigs(options.configs);
}

/** Throws for misspelt options before the broker starts. */
export function newTopics(topics: StartTopics): NewTopic[] {
  return Object.entries(topics).map(([name, given]) => {
    const options = typeof given === 'object' ? given : { numPartitions: given };
    if (typeof options.numPartitions === 'string') {
      throw new TypeError(`topics is { name: partitions }, as in { orders: 3 }, not ${JSON.stringify(topics)}`);
    }
    checkTopicOptions(`topic ${name}`, options);
    return { name, ...options };
  });
}

/** Topics that exist in the directory are not changed. */
export async function createMissingTopics(
  client: Pick<LocalClient, 'createTopics'>,
  topics: readonly NewTopic[],
): Promise<void> {
  if (topics.length === 0) return;
  for (const created of await client.createTopics(topics)) {
    if (created.errorCode !== ErrorCode.TOPIC_ALREADY_EXISTS) throwIfFailed(created, `CreateTopics of ${created.name}`);
  }
}
