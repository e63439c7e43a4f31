/** A well-behaved client whose latency shows whether other clients stall the broker. */
import { buildBatch } from 'samsa-kafka/protocol';
import { fresh } from '../harness/random.ts';
import { Raw, type RawOptions } from '../harness/raw/connection.ts';

const warmUpRounds = 5;

/**
 * Creates a topic and warms up the client. The caller's `timed` function must run one request and resolve with its
 * latency.
 */
export async function connectHealthyClient(
  address: string,
  timed: (work: () => Promise<void>) => Promise<number>,
  options?: RawOptions,
) {
  const topic = fresh('healthy');
  const client = await Raw.connect(address, options);
  const created = await client.request('CreateTopics', 6, {
    topics: [{ name: topic, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }],
    timeoutMs: 10_000,
  });
  if (created.topics[0]!.errorCode !== 0) throw new Error(`CreateTopics: ${created.topics[0]!.errorMessage}`);

  let offset = 0;
  for (let i = 0; i < warmUpRounds; i++) await round();
  return { round, close: () => client.close() };

  /** Produces and fetches one record. Resolves with the higher of the two latencies. */
  async function round() {
    const records = buildBatch([{ key: null, value: Buffer.from('healthy'), headers: [], timestamp: Date.now() }]);
    const producedMs = await timed(async () => {
      const { responses } = await client.request('Produce', 9, {
        transactionalId: null,
        acks: -1,
        timeoutMs: 10_000,
        topicData: [{ name: topic, partitionData: [{ index: 0, records }] }],
      });
      const { errorCode, baseOffset } = responses[0]!.partitionResponses[0]!;
      if (errorCode !== 0 || baseOffset !== offset) throw new Error(`Produce: error ${errorCode} at ${baseOffset}`);
    });
    const fetchedMs = await timed(async () => {
      const { responses } = await client.request('Fetch', 12, {
        maxWaitMs: 0,
        minBytes: 1,
        maxBytes: 1_000_000,
        sessionEpoch: -1,
        topics: [{ topic, partitions: [{ partition: 0, fetchOffset: offset, partitionMaxBytes: 1_000_000 }] }],
      });
      if (responses[0]!.partitions[0]!.records?.length !== records.length) throw new Error('Fetch: wrong record');
    });
    offset += 1;
    return Math.max(producedMs, fetchedMs);
  }
}
