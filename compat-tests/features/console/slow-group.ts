/** A broker with a group that has been falling behind for a while. The broker's clock is advanced to save the hour. */
import kafkajs from 'kafkajs';
import { startBroker } from '../../../src/index.ts';
import { type BodyOf, fetchJson } from '../../harness/http.ts';
import { until } from '../../harness/wait.ts';

const PARTITIONS = [0, 1, 2, 3];
const SAMPLES = 360;
const SAMPLE_MS = 10_000;

export async function startSlowGroup() {
  const configs = { 'http.listeners': 'http://127.0.0.1:0' };
  const broker = await startBroker({ topics: { orders: PARTITIONS.length }, configs });
  const kafka = new kafkajs.Kafka({ clientId: 'billing', brokers: [broker.bootstrapServers], logLevel: 0 });
  const consumer = kafka.consumer({ groupId: 'billing', maxWaitTimeInMs: 100 });
  await consumer.subscribe({ topics: ['orders'], fromBeginning: true });
  await consumer.run({ autoCommit: false, eachBatch: async () => {} });

  let end = 0;
  let offset = 0;
  // Traffic grows during the hour, until it exceeds the 45 records per partition that the group handles in ten seconds.
  const step = async (sample: number): Promise<void> => {
    const growth = 34 / (1 + Math.exp((200 - sample) / 25));
    const count = Math.round(30 + growth + 3 * Math.sin(sample / 7) + 2 * Math.sin(sample));
    const timestamp = broker.clock.now();
    const records = PARTITIONS.flatMap((partition) => Array(count).fill({ partition, value: 'tea', timestamp }));
    await broker.produce('orders', records);
    end += count;
    offset = Math.min(end, offset + 45);
    await consumer.commitOffsets(PARTITIONS.map((partition) => ({ topic: 'orders', partition, offset: `${offset}` })));
  };
  for (let sample = 0; sample < SAMPLES; sample++) {
    await step(sample);
    await broker.clock.advance(SAMPLE_MS - (broker.clock.now() % SAMPLE_MS));
    // The sample must end before the next records arrive.
    await until('the sample', async () => {
      const { history = [] } = await fetchJson<BodyOf<'groupDetails'>>(`${broker.httpUrl}/groups/billing?history=true`);
      return broker.clock.now() - (history.at(-1)?.timeMs ?? 0) < SAMPLE_MS;
    });
  }
  await step(SAMPLES);
  const traffic = setInterval(() => void step(SAMPLES), SAMPLE_MS);

  return {
    url: broker.httpUrl,
    async close() {
      clearInterval(traffic);
      await consumer.disconnect();
      await broker.close();
    },
  };
}
