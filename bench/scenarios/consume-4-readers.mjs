/**
 * Four consumers repeatedly read one partition from the beginning. The log is 30 times the size of Samsa's own cache.
 */
import { startOnDisk } from '../support/brokers.mjs';
import { batchOf } from '../support/frames.mjs';
import { figuresOf, runLoads } from '../support/load.mjs';

const LOG_BYTES = 2e9;
/** The number of Produce requests kept in flight while filling the log. */
const IN_FLIGHT = 32;

export default {
  title: 'raw loader, 4 consumers, 1 MB fetches of a 2 GB log in the page cache, 64 KB batches of 1 KB records',
  async start(name, where) {
    // Uses a regular file system, because `sendfile` behaves differently on tmpfs.
    const broker = await startOnDisk(name, where);
    const topic = await broker.topics.create(1);
    const { batch } = batchOf({ recordBytes: 1024, batchBytes: 65536 });
    for (let bytes = 0; bytes < LOG_BYTES; bytes += IN_FLIGHT * batch.length) {
      await Promise.all(Array.from({ length: IN_FLIGHT }, () => topic.produce(batch)));
    }
    return { ...broker, log: { topicId: topic.topicId, partitions: [0], endOffsets: await topic.endOffsets() } };
  },
  async run(broker, timing) {
    const run = await runLoads(broker, [['fetch', { ...broker.log, address: broker.address, connections: 4 }]], timing);
    return figuresOf(run.reports, run);
  },
};
