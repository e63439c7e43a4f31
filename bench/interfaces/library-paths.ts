/** The embedded API, beside kafkajs on the same embedded broker, and a queue's dead letters. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import kafkajs from 'kafkajs';
import { queue, Reject } from 'samsa-kafka/queue';
import { type BodyOf, fetchJson } from '../../compat-tests/harness/http.ts';
import { until } from '../../compat-tests/harness/wait.ts';
import { batchesOf, type Job, PARTITIONS, type Path, printed, shell } from './path.ts';

const clientOf = ({ embedded }: Job): kafkajs.Kafka =>
  new kafkajs.Kafka({ brokers: [embedded.bootstrapServers], logLevel: kafkajs.logLevel.NOTHING });

function writingEmbedded(name: string): Pick<Path, 'prepare' | 'count'> {
  return {
    prepare: (job) => job.embedded.createTopic(job.topic(name), { numPartitions: PARTITIONS.length }),
    count: async (job) => (await job.embedded.records(job.topic(name))).length,
  };
}

async function produceWithKafkajs(job: Job): Promise<void> {
  const producer = clientOf(job).producer({ createPartitioner: kafkajs.Partitioners.DefaultPartitioner });
  await producer.connect();
  for (const messages of batchesOf(job.records)) await producer.send({ topic: job.topic('kafkajs'), messages });
  await producer.disconnect();
}

async function consumeWithKafkajs(job: Job): Promise<number> {
  const topic = job.topic('kafkajs');
  // A short wait, because `disconnect` waits for the last fetch.
  const consumer = clientOf(job).consumer({ groupId: topic, maxWaitTimeInMs: 10 });
  await consumer.subscribe({ topic, fromBeginning: true });
  let count = 0;
  await new Promise<void>((resolve, reject) => {
    const eachBatch = async ({ batch }: kafkajs.EachBatchPayload): Promise<void> => {
      count += batch.messages.length;
      if (count >= job.records.length) resolve();
    };
    consumer.run({ eachBatch }).catch(reject);
  });
  await consumer.disconnect();
  return count;
}

const countsOf = ({ broker, topic }: Job): Promise<BodyOf<'queueDetails'>> =>
  fetchJson(`${broker.url}/queues/${topic('kcat')}`);

async function rejectAll(job: Job): Promise<void> {
  const jobs = queue(job.topic('kcat'), { brokers: [job.broker.address] });
  const reject = (): Promise<never> => Promise.reject(new Reject('the benchmark needs dead letters'));
  jobs.process(reject, { concurrency: 100 }).on('failed', () => {});
  await until('the dead letters', async () => (await countsOf(job)).deadLetters === job.records.length, 600_000);
  await jobs.close();
}

export const libraryPaths: Path[] = [
  { name: 'kafkajs produce', ...writingEmbedded('kafkajs'), run: produceWithKafkajs },
  { name: 'kafkajs consume', run: consumeWithKafkajs },
  {
    name: 'Embedded produce',
    baseline: 'kafkajs produce',
    ...writingEmbedded('plain'),
    async run({ embedded, records, topic }) {
      for (const batch of batchesOf(records)) await embedded.produce(topic('plain'), batch);
    },
  },
  {
    name: 'Embedded records',
    baseline: 'kafkajs consume',
    run: async ({ embedded, topic }) => (await embedded.records(topic('plain'))).length,
  },
  {
    name: 'Embedded stream',
    baseline: 'kafkajs consume',
    async run({ embedded, records, topic }) {
      let count = 0;
      for await (const _ of embedded.stream(topic('plain'), { offset: 'earliest' })) {
        if (++count === records.length) break;
      }
      return count;
    },
  },
  {
    name: 'Embedded produce, Avro',
    baseline: 'Embedded produce',
    ...writingEmbedded('avro'),
    async run({ embedded, records, topic, directory }) {
      const valueSchema = { schema: readFileSync(join(directory, 'avro'), 'utf8') };
      for (const batch of batchesOf(records)) {
        const messages = batch.map(({ key, value }) => ({ key, value: JSON.parse(value) }));
        await embedded.produce(topic('avro'), messages, { valueSchema });
      }
    },
  },
  {
    name: 'Embedded records, Avro',
    baseline: 'Embedded records',
    run: async ({ embedded, topic }) => (await embedded.records(topic('avro'), { decode: true })).length,
  },
  {
    name: 'CLI queue retry, wide',
    baseline: 'CLI redrive',
    shape: 'wide',
    prepare: rejectAll,
    run: (job) => shell(job, `${job.samsa} queue retry ${job.topic('kcat')} --all`),
    async count(job) {
      await shell(job, `kcat -Ceq -b ${job.broker.address} -t samsa.retry.${job.topic('kcat')}`);
      return printed(job);
    },
  },
];
