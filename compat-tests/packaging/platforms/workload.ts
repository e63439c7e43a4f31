/**
 * A kafkajs workload that makes a broker roll, compact, expire and delete files, and then accounts for every
 * acknowledged record. It runs on every platform.
 */
import assert from 'node:assert/strict';
import { connect, type Socket } from 'node:net';
import kafkajs, { type Admin, type ISocketFactory, type KafkaMessage } from 'kafkajs';
import { fresh } from '../../harness/random.ts';
import { until } from '../../harness/wait.ts';

process.env.KAFKAJS_NO_PARTITIONER_WARNING = '1';

const RETENTION_MS = 3000;
const KEYS = 20;
const CONFIGS: Record<string, object> = {
  kept: {},
  compacted: { 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': 0.01 },
  expiring: { 'retention.ms': RETENTION_MS },
  recreated: {},
};

/** Broker configs with which each kind of file operation happens every few seconds. */
export const SETTINGS = [
  'log.retention.ms=-1',
  'log.cleaner.backoff.ms=500',
  'log.retention.check.interval.ms=500',
  'log.segment.delete.delay.ms=5000',
  'replica.high.watermark.checkpoint.interval.ms=500',
  'group.initial.rebalance.delay.ms=0',
  'offsets.topic.num.partitions=1',
];

export class Workload {
  readonly admin: Admin;
  /** For each topic, the acknowledged records by offset. */
  #acknowledged = new Map<string, Map<number, { key: string; value: string; timestamp: number }>>();
  #sent = 0;
  #sockets = new Set<Socket>();
  #kafka;
  #producer;

  static async start(port: number) {
    const workload = new Workload(port);
    await workload.admin.connect();
    await workload.#producer.connect();
    for (const topic of Object.keys(CONFIGS)) await workload.#create(topic);
    return workload;
  }

  constructor(port: number) {
    const options = { brokers: [`127.0.0.1:${port}`], connectionTimeout: 30_000, requestTimeout: 120_000 };
    const socketFactory: ISocketFactory = ({ host, port, onConnect }) => {
      const socket = connect({ host, port }, onConnect);
      this.#sockets.add(socket);
      return socket.once('close', () => this.#sockets.delete(socket));
    };
    this.#kafka = new kafkajs.Kafka({ ...options, socketFactory, logLevel: kafkajs.logLevel.NOTHING });
    this.admin = this.#kafka.admin();
    this.#producer = this.#kafka.producer({ allowAutoTopicCreation: false });
  }

  async #create(topic: string) {
    const configs = Object.entries({ 'segment.ms': 1000, ...CONFIGS[topic] });
    const configEntries = configs.map(([name, value]) => ({ name, value: String(value) }));
    assert.ok(await this.admin.createTopics({ topics: [{ topic, numPartitions: 1, configEntries }] }));
    this.#acknowledged.set(topic, new Map());
  }

  /** Writes one record to each topic. */
  async write() {
    for (const topic of Object.keys(CONFIGS)) await this.#send(topic);
  }

  async #send(topic: string) {
    const records = this.#acknowledged.get(topic)!;
    const record = { key: `key-${records.size % KEYS}`, value: `${topic}-${this.#sent++}`, timestamp: Date.now() };
    const messages = [{ ...record, timestamp: String(record.timestamp) }];
    const { baseOffset } = (await this.#producer.send({ topic, messages }))[0]!;
    assert.ok(!records.has(Number(baseOffset)), `offset ${baseOffset} of ${topic} was acknowledged twice`);
    records.set(Number(baseOffset), record);
    return Number(baseOffset);
  }

  async recreate() {
    await this.#check('recreated');
    await this.admin.deleteTopics({ topics: ['recreated'] });
    await this.#create('recreated');
    assert.equal(await this.#send('recreated'), 0);
  }

  /** Checks all topics. Returns how many records were `read`, `compacted` and `expired`. */
  async check() {
    const counts = { read: 0, compacted: 0, expired: 0 };
    for (const topic of Object.keys(CONFIGS)) for (const fate of await this.#check(topic)) counts[fate]++;
    return counts;
  }

  async #check(topic: string) {
    const found = await this.#read(topic, await this.#send(topic));
    const latest = new Map([...found].map(([offset, { key }]) => [String(key), offset]));
    const { low } = (await this.admin.fetchTopicOffsets(topic))[0]!;
    return Array.from(this.#acknowledged.get(topic)!, ([offset, { key, value, timestamp }]) => {
      if (String(found.get(offset)?.value) === value) return 'read';
      assert.ok(!found.has(offset), `offset ${offset} of ${topic} has changed`);
      if (topic === 'compacted' && latest.get(key)! > offset) return 'compacted';
      if (topic === 'expiring' && offset < Number(low) && Date.now() - timestamp > RETENTION_MS) return 'expired';
      return assert.fail(`offset ${offset} of ${topic} is lost`);
    });
  }

  /** Reads up to `lastOffset`, or until that record has expired. */
  async #read(topic: string, lastOffset: number) {
    const found = new Map<number, KafkaMessage>();
    const consumer = this.#kafka.consumer({ groupId: fresh('check'), maxWaitTimeInMs: 100 });
    await consumer.subscribe({ topic, fromBeginning: true });
    await consumer.run({ eachMessage: async ({ message }) => void found.set(Number(message.offset), message) });
    const isExpired = async () => Number((await this.admin.fetchTopicOffsets(topic))[0]!.low) > lastOffset;
    const isRead = () => found.has(lastOffset) || (topic === 'expiring' && isExpired());
    try {
      // A soak leaves hundreds of segments, and each takes a fetch. So only a consumer that makes no progress fails.
      while (!(await isRead())) {
        const { size } = found;
        const what = `offset ${lastOffset} of ${topic}, after ${size} records`;
        await until(what, () => found.size > size || isRead(), 120_000);
      }
    } finally {
      await consumer.disconnect();
    }
    return found;
  }

  /** Fails all open connections, as if the broker's host had reset them. */
  resetConnections() {
    for (const socket of this.#sockets) socket.destroy(new Error('connection reset'));
  }

  async close() {
    await this.#producer.disconnect();
    await this.admin.disconnect();
  }
}
