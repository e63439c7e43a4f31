/**
 * Four consumers repeatedly read one partition from the beginning. The log is 30 times the size of Samsa's own cache.
 */
import { closeSync, fsyncSync, openSync, readdirSync, readSync } from 'node:fs';
import { join } from 'node:path';
import { type BenchBroker, startOnDisk } from '../support/brokers.ts';
import type { FetchLoad } from '../support/fetch-load.ts';
import { batchOf } from '../support/frames.ts';
import { figuresOf, runLoads } from '../support/load.ts';
import type { Scenario } from '../support/scenarios.ts';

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
    loadIntoPageCache(broker.folder);
    const run = await runLoads(broker, [['fetch', { ...broker.log, address: broker.address, connections: 4 }]], timing);
    return figuresOf(run);
  },
} satisfies Scenario<BenchBroker & { log: Omit<FetchLoad, 'address'> }>;

/**
 * Flushes and reads every segment, so that a run measures neither writeback nor the disk. Some virtual machines evict
 * the pages of one broker while the other is measured, even though memory is free.
 */
function loadIntoPageCache(folder: string): void {
  const buffer = Buffer.allocUnsafe(1024 ** 2);
  for (const path of readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((each) =>
    each.endsWith('.log'),
  )) {
    const descriptor = openSync(join(folder, path), 'r');
    fsyncSync(descriptor);
    while (readSync(descriptor, buffer) > 0);
    closeSync(descriptor);
  }
}
