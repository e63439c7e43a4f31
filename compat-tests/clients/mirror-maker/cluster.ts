/** Uses kafkajs to write test data to one of the two clusters, and to inspect what MirrorMaker has replicated to it. */
import { createHash } from 'node:crypto';
import kafkajs, { type KafkaMessage } from 'kafkajs';
import { until } from '../../harness/wait.ts';
import { observe } from '../kafkajs/observer.ts';
import { recordAt } from '../records.ts';

const { AclOperationTypes, AclPermissionTypes, AclResourceTypes, ConfigResourceTypes, ResourcePatternTypes } = kafkajs;
const limitMs = 120_000;
const nameOf = (values: object, wanted: number) => Object.entries(values).find(([, value]) => value === wanted)?.[0];

type Configs = Record<string, string>;
export type MirroredCluster = Awaited<ReturnType<typeof createCluster>>;

/** @param name included in every record's key and value, so that records of the two clusters differ */
export async function createCluster(name: string, address: string) {
  const { kafka, admin, ends, read, topicConfigs, close } = await observe(address);
  const producer = kafka.producer();
  await producer.connect();
  let produced = 0;

  const count = async (topic: string) => {
    const known = await admin.listTopics();
    return known.includes(topic) ? [...(await ends(topic)).values()].reduce((sum, end) => sum + end, 0) : 0;
  };

  return {
    admin,
    ends,
    count,
    topicConfigs,
    async close() {
      await producer.disconnect();
      await close();
    },

    createTopic: (topic: string, numPartitions: number, configs: Configs) =>
      admin.createTopics({ topics: [{ topic, numPartitions, configEntries: entries(configs) }] }),
    topicExists: (topic: string) =>
      until(`the topic ${topic}`, async () => (await admin.listTopics()).includes(topic), limitMs),
    alterConfigs: (topic: string, configs: Configs) =>
      admin.alterConfigs({
        validateOnly: false,
        resources: [{ type: ConfigResourceTypes.TOPIC, name: topic, configEntries: entries(configs) }],
      }),

    /** Produces unique records, spread over the partitions. `many` is the number of records. */
    async produce(topic: string, partitions: number, many: number) {
      for (const end = produced + many; produced < end;) {
        const messages = Array.from({ length: Math.min(100, end - produced) }, () => {
          const { key, value, headers, timestamp } = recordAt(name, produced);
          const partition = produced % partitions;
          produced += 1;
          return { key, value, headers: Object.fromEntries(headers), timestamp: String(timestamp), partition };
        });
        await producer.send({ topic, messages });
      }
    },
    /** A hash of each record's key, value, headers and timestamp, by partition. */
    async fingerprints(topic: string) {
      const records = await read(topic);
      return new Map([...records].map(([partition, messages]) => [partition, messages.map(fingerprint)]));
    },
    /** Waits until the topic has grown. */
    async grows(topic: string) {
      const before = await count(topic);
      await until(`${topic} to grow`, async () => (await count(topic)) > before, limitMs);
    },

    async allow(topic: string, principal: string, operation: keyof typeof AclOperationTypes) {
      const acl = {
        resourceType: AclResourceTypes.TOPIC,
        resourceName: topic,
        resourcePatternType: ResourcePatternTypes.LITERAL,
        principal,
        host: '*',
        operation: AclOperationTypes[operation],
        permissionType: AclPermissionTypes.ALLOW,
      };
      await admin.createAcls({ acl: [acl] });
    },
    /** The topic's ACLs as sorted `PRINCIPAL OPERATION` strings. */
    async acls(topic: string) {
      const { resources } = await admin.describeAcls({
        resourceType: AclResourceTypes.TOPIC,
        resourceName: topic,
        resourcePatternType: ResourcePatternTypes.LITERAL,
        operation: AclOperationTypes.ANY,
        permissionType: AclPermissionTypes.ALLOW,
      });
      const acls = resources.flatMap((resource) => resource.acls);
      return acls.map(({ principal, operation }) => `${principal} ${nameOf(AclOperationTypes, operation)}`).sort();
    },

    async commit(groupId: string, topic: string, offsets: Map<number, number>) {
      const consumer = kafka.consumer({ groupId, maxWaitTimeInMs: 100 });
      const joined = new Promise((resolve) => consumer.on(consumer.events.GROUP_JOIN, resolve));
      await consumer.connect();
      await consumer.subscribe({ topics: [topic] });
      await consumer.run({ autoCommit: false, eachMessage: async () => {} });
      await joined;
      const commits = [...offsets].map(([partition, offset]) => ({ topic, partition, offset: String(offset) }));
      await consumer.commitOffsets(commits);
      await consumer.disconnect();
    },
    /** The group's committed offsets, by partition. */
    async committed(groupId: string, topic: string) {
      const [offsets] = await admin.fetchOffsets({ groupId, topics: [topic] });
      const found = offsets!.partitions.map(({ partition, offset }) => [partition, Number(offset)] as const);
      return new Map(found.filter(([, offset]) => offset >= 0));
    },
    /**
     * Consumes from the group's committed offsets until every record in `wanted` has been seen, and returns the
     * fingerprints of the records read.
     */
    async readAsGroup(groupId: string, topic: string, wanted: string[]) {
      const missing = new Set(wanted);
      const prints: string[] = [];
      const consumer = kafka.consumer({ groupId, maxWaitTimeInMs: 100 });
      await consumer.connect();
      await consumer.subscribe({ topics: [topic], fromBeginning: true });
      await consumer.run({
        eachMessage: async ({ message }) => {
          prints.push(fingerprint(message));
          missing.delete(prints.at(-1)!);
        },
      });
      await until(`${groupId} to resume reading`, () => missing.size === 0, limitMs).catch((error) => {
        throw new Error(`${error.message}; ${missing.size} of ${wanted.length} are missing`);
      });
      await consumer.disconnect();
      return prints;
    },
  };
}

const entries = (configs: Configs) => Object.entries(configs).map(([name, value]) => ({ name, value }));

function fingerprint({ key, value, headers = {}, timestamp }: KafkaMessage): string {
  const hash = createHash('sha256');
  const bytes = (part: unknown) => (Buffer.isBuffer(part) ? part.toString('hex') : part);
  hash.update(JSON.stringify([bytes(key), bytes(value), timestamp]));
  for (const [name, header] of Object.entries(headers)) hash.update(JSON.stringify([name, bytes(header)]));
  return hash.digest('hex');
}
