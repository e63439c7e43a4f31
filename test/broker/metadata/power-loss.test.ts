import { describe, expect, it } from 'vitest';
import { buildBatch } from '../../../protocol/records/builder.ts';
import type { MetadataNode, MetadataNodeOptions } from '../../../src/broker/metadata/metadata-node.ts';
import { openRaftLog } from '../../../src/broker/raft/open-raft-log.ts';
import { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { silentLogger } from '../../../src/common/platform/logging/logger.ts';
import { seededRandom } from '../../../src/common/platform/random.ts';
import { requestsTo } from '../../support/controller.ts';
import { seeds } from '../../support/long.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';
import { config, startLife, startNode } from './test-node.ts';

const LIVES = 6;
const LOG_DIR = '/data';

/** Tracks what the client knows: which topics exist, and which create or delete requests never got a response. */
class Ledger {
  readonly present = new Set<string>();
  readonly unheard = new Set<string>();
  readonly epochs: number[] = [];
  clusterId: string | undefined;

  check(node: MetadataNode): void {
    this.clusterId ??= node.clusterId;
    expect(node.clusterId).toBe(this.clusterId);
    const found = new Set(node.image().topicsByName.keys());
    for (const name of this.present) if (!this.unheard.has(name)) expect(found).toContain(name);
    for (const name of found) expect(this.present.has(name) || this.unheard.has(name)).toBe(true);
    // The restart has revealed whether each unacknowledged change took effect, so no outcome is uncertain any more.
    this.unheard.clear();
    this.present.clear();
    for (const name of found) this.present.add(name);
    if (this.epochs.length > 0) expect(node.quorum.epoch).toBeGreaterThan(Math.max(...this.epochs));
    this.epochs.push(node.quorum.epoch);
  }
}

async function live(node: MetadataNode, ledger: Ledger, life: number, count: number): Promise<void> {
  for (let i = 0; i < count; i++) {
    const name = `t${life}-${i}`;
    const topic = { name, numPartitions: 2, replicationFactor: 1, assignments: [], configs: [] };
    ledger.unheard.add(name);
    await requestsTo(node.controller).createTopics({ topics: [topic], validateOnly: false });
    ledger.unheard.delete(name);
    ledger.present.add(name);
    if (i % 3 !== 2) continue;
    ledger.unheard.add(name);
    await requestsTo(node.controller).deleteTopics([{ name }]);
    ledger.unheard.delete(name);
    ledger.present.delete(name);
  }
}

describe('a single node that loses power', () => {
  it.each(seeds(8, 60))(
    'keeps every acknowledged change and never reuses a leader epoch (seed %i)',
    { tags: 'both' },
    async (seed) => {
      const random = seededRandom(seed);
      const fs = new MemoryFileSystem({ tracksDurability: true, random });
      const ledger = new Ledger();
      const options: MetadataNodeOptions = {
        nodeId: 1,
        logDirs: [LOG_DIR],
        metadataLogDir: LOG_DIR,
        config,
        fs,
        clock: new SimulatedClock(),
        random,
        logger: silentLogger,
        onFatal() {},
      };
      for (let life = 0; life < LIVES; life++) {
        fs.powerOffAfter(1 + Math.floor(random.float() * 60));
        try {
          const node = await startNode(options);
          ledger.check(node);
          const ofBroker = await startLife(node, options);
          await live(node, ledger, life, 12);
          await ofBroker.shutDown();
          await node.close();
        } catch (failure) {
          expect(String(failure)).not.toContain('expected');
        }
        fs.crash();
      }
      const node = await startNode(options);
      ledger.check(node);
      await startLife(node, options);
      for (const topic of node.image().topicsById.values()) {
        for (const partition of topic.partitions.values()) expect(partition.leader).toBe(1);
      }
    },
  );
});

it('a voter that was killed before a flush opens its log flushed, because its first fetch acknowledges it', async () => {
  const random = seededRandom(1);
  const fs = new MemoryFileSystem({ tracksDurability: true, random });
  const directory = `${LOG_DIR}/__cluster_metadata-0`;
  await fs.makeDirectory(directory);
  const open = () => openRaftLog({ directory, fs, clock: new SimulatedClock(), random, logger: silentLogger });
  const record = { timestamp: 0, key: null, value: Buffer.from('record') };
  await (await open()).appendAsFollower(buildBatch([record], { baseOffset: 0, partitionLeaderEpoch: 1 }));
  fs.kill();
  expect((await open()).recoveryPoint).toBe(1);
});
