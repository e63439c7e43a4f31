/**
 * Runs one producer and one consumer in the same process, so that they share a clock and can measure end-to-end
 * latency. The producer pauses while the consumer lags by more than `LAG_BYTES`, so the result is the rate at which the
 * broker can accept and deliver records at the same time.
 */

import { Histogram } from '../../compat-tests/harness/histogram.ts';
import { checksumOf, FetchConnection, verifyBatch } from './fetch-connection.ts';
import { type BatchShape, batchOf } from './frames.ts';
import { serveLoad } from './load-process.ts';
import { ProduceConnection } from './produce-connection.ts';

export interface TailLoad extends BatchShape {
  readonly address: string;
  readonly topicId: string;
  readonly inFlight: number;
}

const LAG_BYTES = 8 * 1024 * 1024;

serveLoad(async (options: TailLoad) => {
  const { address } = options;
  const { batch, records } = batchOf(options);
  const crc = checksumOf(batch);
  const mostAhead = Math.max(options.inFlight, Math.floor(LAG_BYTES / batch.length));
  const latencies = new Histogram();
  const toResponse = new Histogram();
  const producer = new ProduceConnection({
    ...options,
    partitions: [0],
    batch,
    latencies: toResponse,
    maySend: (): boolean => producer.acknowledged - consumer.position / records < mostAhead,
  });
  const consumer = new FetchConnection({
    ...options,
    partitions: [0],
    onBatch(_partition, baseOffset, _nextOffset, buffer, start, end) {
      verifyBatch(buffer, start, end, crc);
      latencies.record(performance.now() - producer.sentAt(baseOffset / records));
    },
    onResponse: () => producer.resume(),
  });
  await producer.connect(address);
  await consumer.connect(address);
  return {
    go() {
      consumer.fetch();
      producer.resume();
    },
    reset() {
      latencies.reset();
      producer.requests = 0;
      consumer.reset();
    },
    report: () => ({
      requests: producer.requests,
      messages: consumer.messages,
      bytes: consumer.bytes,
      latencies: latencies.toJSON(),
      batchBytes: batch.length,
    }),
    async stop() {
      const messages = (await producer.stop()) * records;
      while (consumer.position < messages) await new Promise((resolve) => setTimeout(resolve, 5));
      await consumer.stop();
      return { messages };
    },
  };
});
