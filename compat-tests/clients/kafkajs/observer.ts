/** An independent kafkajs client that suites use to verify the client under test. */
import kafkajs, { type KafkaMessage } from 'kafkajs';
import { until } from '../../harness/wait.ts';
import { registerCodecs } from './codecs.ts';

export type Observer = Awaited<ReturnType<typeof observe>>;

const { ConfigResourceTypes, Kafka, logLevel } = kafkajs;
/** The prefix of the group IDs that observers use. Suites that inspect groups ignore groups with this prefix. */
export const observers = 'observer';
let readers = 0;

export async function observe(address: string) {
  await registerCodecs();
  // Retry at short intervals, because a broker that is killed by a test is back up quickly.
  const retry = { initialRetryTime: 100, maxRetryTime: 500, retries: 60 };
  const kafka = new Kafka({ clientId: observers, brokers: [address], logLevel: logLevel.NOTHING, retry });
  const admin = kafka.admin();
  await admin.connect();

  /** End offsets by partition. Retries, because Apache Kafka lists a partition before its leader is ready. */
  const ends = async (topic: string) => {
    const offsets = await until(`the end offsets of ${topic}`, () =>
      admin.fetchTopicOffsets(topic).catch((error) => {
        if (error.type !== 'NOT_LEADER_FOR_PARTITION') throw error;
        return undefined;
      }),
    );
    return new Map(offsets.map(({ partition, high }) => [partition, Number(high)]));
  };

  return {
    kafka,
    admin,
    ends,
    close: () => admin.disconnect(),

    /** Reads a topic up to its current end. Returns the records by partition, in offset order. */
    async read(topic: string) {
      const missing = new Map([...(await ends(topic))].filter(([, end]) => end > 0));
      const records = new Map<number, KafkaMessage[]>();
      const consumer = kafka.consumer({ groupId: `${observers}-${process.pid}-${readers++}`, maxWaitTimeInMs: 100 });
      await consumer.connect();
      await consumer.subscribe({ topics: [topic], fromBeginning: true });
      await consumer.run({
        autoCommit: false,
        eachBatch: async ({ batch: { partition, messages } }) => {
          const so = records.get(partition) ?? [];
          records.set(partition, [...so, ...messages]);
          const last = messages.at(-1);
          if (last !== undefined && Number(last.offset) + 1 >= (missing.get(partition) ?? 0)) missing.delete(partition);
        },
      });
      await until(`${topic} to be read, partitions left: ${[...missing.keys()]}`, () => missing.size === 0);
      await consumer.disconnect();
      return records;
    },

    /** A topic's config overrides or, with `all`, all its configs including broker defaults. */
    async topicConfigs(topic: string, { all = false } = {}) {
      const { resources } = await admin.describeConfigs({
        includeSynonyms: false,
        resources: [{ type: ConfigResourceTypes.TOPIC, name: topic }],
      });
      const set = resources[0]!.configEntries.filter(({ configSource }) => all || configSource === 1);
      return Object.fromEntries(set.map(({ configName, configValue }) => [configName, configValue]));
    },

    async group(groupId: string) {
      const { groups } = await admin.describeGroups([groupId]);
      return groups[0]!;
    },
  };
}
