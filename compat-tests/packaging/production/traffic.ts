/** Writes with acks=all through KafkaJS, and checks that every acknowledged record can be read. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import kafkajs, { type KafkaConfig, type LogEntry } from 'kafkajs';
import { until } from '../../harness/wait.ts';

const { Kafka, logLevel, Partitioners } = kafkajs;
export const PARTITIONS = 6;
/** A slower write is logged with the client's errors. */
const SLOW_MS = 3000;

export type Traffic = Awaited<ReturnType<typeof startTraffic>>;

export async function startTraffic(options: Pick<KafkaConfig, 'brokers' | 'ssl' | 'sasl'>) {
  const retry = { initialRetryTime: 100, maxRetryTime: 250, retries: 5 };
  const errors: string[] = [];
  const logCreator = () => (entry: LogEntry) =>
    errors.push(`${entry.log.timestamp} ${entry.log.broker ?? ''} ${entry.log.message}`);
  const kafka = new Kafka({ ...options, retry, logLevel: logLevel.ERROR, logCreator });
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner, retry });
  await until('a broker', () => succeeds(producer.connect()), 60_000);
  const acknowledged: string[] = [];
  let longest: { ms: number; end?: Date; errors?: string[] } = { ms: 0 };
  let isStopped = false;
  let sent = 0;
  const writes = Array<number>(PARTITIONS).fill(0);

  // Send to one partition at a time. When KafkaJS retries a send, it skips the brokers that have already responded, and
  // so silently drops the records of a partition that one of them has just taken over.
  async function write(partition: number): Promise<void> {
    const startedMs = performance.now();
    const earlierErrors = errors.length;
    const value = `record-${sent++}`;
    while (!(await succeeds(producer.send({ topic: 'orders', acks: -1, messages: [{ partition, value }] })))) {
      if (isStopped) return;
      await sleep(100);
    }
    acknowledged.push(value);
    writes[partition]!++;
    const tookMs = Math.round(performance.now() - startedMs);
    if (tookMs > longest.ms) longest = { ms: tookMs, end: new Date(), errors: errors.slice(earlierErrors) };
  }
  const writing = writes.map(async (_, partition) => {
    while (!isStopped) await Promise.all([write(partition), sleep(250)]);
  });
  const progress = () => {
    const before = [...writes];
    return until('a write to each partition', () => writes.every((count, at) => count > before[at]!), 120_000);
  };
  await progress();

  return {
    /** Every error that the client has logged, including those that it has retried. */
    errors,
    /** Resolves with the longest time that a write took during `work`, including retries. */
    async longestWriteMs(work: () => Promise<unknown>): Promise<number> {
      await progress();
      longest = { ms: 0 };
      await work();
      await progress();
      if (longest.ms > SLOW_MS) console.error('the longest write:', longest);
      return longest.ms;
    },
    /** @param read resolves with the topic's values, one per line */
    async checkRecords(read: () => Promise<string>): Promise<void> {
      await progress();
      const wanted = [...acknowledged];
      const found = new Set((await read()).split('\n'));
      const lost = wanted.filter((value) => !found.has(value));
      assert.equal(lost.length, 0, `lost ${lost.slice(0, 10)}`);
      console.log(`0 of ${wanted.length} records lost`);
    },
    async stop() {
      isStopped = true;
      await Promise.all(writing);
      await producer.disconnect();
    },
  };
}

function succeeds(work: Promise<unknown>): Promise<boolean> {
  return work.then(
    () => true,
    () => false,
  );
}
