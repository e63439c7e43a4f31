/**
 * A client that writes a record and reads it back 100 times per second. It runs in its own thread, so the fuzzers do
 * not delay it.
 */
import { once } from 'node:events';
import { parentPort } from 'node:worker_threads';
import { buildBatch } from '../../../protocol/records/builder.ts';
import * as api from '../../support/apis.ts';
import { RawClient } from '../../support/raw-client.ts';

const topic = 'healthy';

export interface Health {
  readonly count: number;
  readonly failures: number;
  /** The 99th percentile of the time taken to write a record and read it back. */
  readonly p99Ms: number;
  readonly maxMs: number;
}

/** Runs the client until the parent thread sends a message, then replies with a `Health` report. */
export async function runHealthyClient(port: number): Promise<void> {
  const client = await RawClient.connect(port);
  client.socket.setNoDelay();
  const topics = [{ name: topic, numPartitions: 1, replicationFactor: 1 }];
  await client.request(api.createTopics, 7, { topics, timeoutMs: 30_000 });
  const times: number[] = [];
  let started = 0;

  async function writeAndRead(): Promise<void> {
    const startMs = performance.now();
    const value = Buffer.from(`record ${started++}.`);
    const partitionData = [{ index: 0, records: buildBatch([{ timestamp: Date.now(), key: null, value }]) }];
    const topicData = [{ name: topic, partitionData }];
    const written = await client.request(api.produce, 9, { acks: -1, timeoutMs: 30_000, topicData });
    const fetchOffset = written.responses[0]!.partitionResponses[0]!.baseOffset;
    const partitions = [{ partition: 0, fetchOffset, partitionMaxBytes: 1 }];
    const read = await client.request(api.fetch, 12, { maxBytes: 1000, topics: [{ topic, partitions }] });
    if (read.responses[0]!.partitions[0]!.records?.includes(value)) times.push(performance.now() - startMs);
  }

  // Records are sent on schedule even while earlier ones are pending, so a broker pause shows up in the latency of
  // every record that it delays.
  const running: Promise<unknown>[] = [];
  const timer = setInterval(() => running.push(Promise.race([writeAndRead().catch(() => {}), client.closed])), 10);
  await once(parentPort!, 'message');
  clearInterval(timer);
  await Promise.all(running);
  times.sort((a, b) => a - b);
  const p99Ms = times[Math.floor(times.length * 0.99)] ?? 0;
  const maxMs = times.at(-1) ?? 0;
  parentPort!.postMessage({ count: started, failures: started - times.length, p99Ms, maxMs } satisfies Health);
}
