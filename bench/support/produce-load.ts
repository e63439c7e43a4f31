/**
 * A child process that generates load by sending pre-encoded Produce requests. Each connection writes to its own set of
 * partitions.
 */

import { Histogram } from '../../compat-tests/harness/histogram.ts';
import { type BatchShape, batchOf, type CapturedBatch } from './frames.ts';
import { serveLoad } from './load-process.ts';
import { ProduceConnection } from './produce-connection.ts';

export type ProduceLoad = (BatchShape | CapturedBatch) & {
  readonly address: string;
  readonly topicId: string;
  readonly partitions: number[];
  readonly connections?: number;
  readonly inFlight: number;
};

function batchToSend(source: BatchShape | CapturedBatch) {
  if ('batchBase64' in source) {
    return { batch: Buffer.from(source.batchBase64, 'base64'), records: source.records };
  }
  return batchOf(source);
}

serveLoad(async (options: ProduceLoad) => {
  const { address, partitions, connections: count = 1 } = options;
  const { batch, records } = batchToSend(options);
  const latencies = new Histogram();
  const connections: ProduceConnection[] = [];
  for (let i = 0; i < count; i++) {
    const own = partitions.filter((_, place) => partitions.length < count || place % count === i);
    const connection = new ProduceConnection({ ...options, partitions: own, batch, latencies });
    await connection.connect(address);
    connections.push(connection);
  }
  return {
    go() {
      for (const connection of connections) connection.resume();
    },
    reset() {
      latencies.reset();
      for (const connection of connections) connection.requests = 0;
    },
    report() {
      const requests = connections.reduce((sum, connection) => sum + connection.requests, 0);
      return { requests, messages: requests * records, bytes: requests * batch.length, latencies: latencies.toJSON() };
    },
    async stop() {
      const acknowledged = await Promise.all(connections.map((connection) => connection.stop()));
      return { messages: acknowledged.reduce((sum, each) => sum + each, 0) * records };
    },
  };
});
