/**
 * Scenarios that compare what `read_committed` and `read_uncommitted` consumers see of open, committed and aborted
 * transactions.
 */
import type { RawProducer } from '../../../harness/raw/producer.ts';
import { until } from '../../../harness/wait.ts';
import { type Context, NOW, ZERO } from './common.ts';

export async function reads({ ask, request, start, settled }: Context) {
  const topics = [{ name: 'read', numPartitions: 1, replicationFactor: 1 }];
  await request('CreateTopics', 7, { topics, timeoutMs: 10_000 });
  // Apache Kafka responds before the new partition has a leader.
  await until('a leader of read-0', async () => {
    const latest = { replicaId: -1, topics: [{ name: 'read', partitions: [{ partitionIndex: 0, timestamp: -1n }] }] };
    return (await request('ListOffsets', 8, latest)).topics[0]!.partitions[0]!.errorCode === 0;
  });
  const look = async (when: string) => {
    for (const [isolationLevel, name] of ['uncommitted', 'committed'].entries()) {
      for (const [version, fetchOffset] of [
        [4, 0],
        [12, 0],
        [12, 3],
        [12, 6],
      ] as const) {
        await ask(`txn: ${name} from ${fetchOffset}, ${when}`, 'Fetch', version, {
          maxWaitMs: 0,
          minBytes: 0,
          maxBytes: 1 << 20,
          isolationLevel,
          sessionEpoch: -1,
          topics: [{ topic: 'read', partitions: [{ partition: 0, fetchOffset, partitionMaxBytes: 1 << 20 }] }],
        });
      }
      for (const timestamp of [-1, -2, NOW - 1000]) {
        await ask(`txn: ${name} offset of ${timestamp < 0 ? timestamp : 'a time'}, ${when}`, 'ListOffsets', 8, {
          replicaId: -1,
          isolationLevel,
          topics: [{ name: 'read', partitions: [{ partitionIndex: 0, timestamp: BigInt(timestamp) }] }],
        });
      }
    }
  };
  const one = await start('reads-1');
  const other = await start('reads-2');
  const write = (producer: RawProducer, values: string[]) => producer.send('read', 0, values, { timestamp: NOW });
  await write(one, ['a', 'b', 'c']);
  await look('one open');
  await write(other, ['d']);
  await write(one, ['e']);
  await one.end(true);
  await settled('reads-1');
  await look('one committed behind an open one');
  await other.end(false);
  await settled('reads-2');
  await look('one committed, one aborted');
  await write(one, ['f']);
  await one.end(false);
  await settled('reads-1');
  await look('two aborted');
  await request('DeleteTopics', 6, { topics: [{ name: 'read', topicId: ZERO }], timeoutMs: 10_000 });
}
