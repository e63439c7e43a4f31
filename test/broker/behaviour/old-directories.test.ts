import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { loadBrokerConfig } from '../../../src/broker/config/load-broker-config.ts';
import { Broker } from '../../../src/broker/node/broker.ts';
import { commitOffsets, committedOffsets } from '../../../src/client/groups/committed-offsets.ts';
import { alterShareOffsets, shareOffsets } from '../../../src/client/share/share-offsets.ts';
import { Transactions } from '../../../src/client/transactions/transactions.ts';
import type { Logger } from '../../../src/common/platform/logging/logger.ts';
import * as api from '../../support/apis.ts';
import { lacksTar } from '../../support/platform.ts';
import { startTestBroker } from '../../support/test-broker.ts';

const LATEST = -1;
const GOLDEN = join(import.meta.dirname, '../../golden/old-directories');
const ARCHIVES = readdirSync(GOLDEN).flatMap((file) => /^(.*)\.tar\.gz$/.exec(file)?.[1] ?? []);
/** The feature levels that Samsa's transactional producer and share groups require. */
const FEATURES = { 'metadata.version': 33, 'transaction.version': 2, 'share.version': 2 };

function unpacked(name: string): string {
  const directory = mkdtempSync(join(tmpdir(), 'samsa-old-'));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  execFileSync('tar', ['xzf', join(GOLDEN, `${name}.tar.gz`), '-C', directory]);
  return directory;
}

test.skipIf(lacksTar).each(ARCHIVES)(
  'every coordinator works on the data directory %s, before and after a restart',
  async (name) => {
    const settings = {
      'log.retention.ms': '-1',
      // A fetch reads one segment, and the archived records are old enough to make the next write roll it.
      'log.roll.ms': String(Number.MAX_SAFE_INTEGER),
      'offsets.topic.num.partitions': '2',
      'transaction.state.log.num.partitions': '2',
      'share.coordinator.state.topic.num.partitions': '2',
    };
    let samsa = await startTestBroker(settings, unpacked(name));
    const featureUpdates = Object.entries(FEATURES).map(([feature, maxVersionLevel]) => ({ feature, maxVersionLevel }));
    const upgraded = await (await samsa.connect()).request(api.updateFeatures, 2, { featureUpdates });
    expect(upgraded).toMatchObject({ errorCode: 0 });
    const place = { topic: 't', partition: 0 };
    for (const offset of [1, 2]) {
      if (offset > 1) samsa = await samsa.restart();
      const client = samsa.broker.localClient();
      const { cluster } = client;
      const { topics } = await client.metadata(null);
      const leaderless = topics.filter(({ partitions }) => partitions.some(({ leaderId }) => leaderId < 0));
      expect(leaderless.map((topic) => topic.name)).toEqual([]);

      // Reuse the transactional ID that was used when an older build wrote this directory.
      const [sent] = await new Transactions('old').run(cluster, async (transaction) => {
        await transaction.commitOffsets('transactional', [{ ...place, offset }]);
        return transaction.send('t', [{ partition: 0, value: 'new' }]);
      });
      const [read] = await client.fetch({ partitions: [{ ...place, offset: 0 }], isolation: 'read_committed' });
      expect(read!.messages.at(-1)).toMatchObject({ offset: sent!.offset });

      await commitOffsets(cluster, 'plain', [{ ...place, offset }]);
      for (const group of ['plain', 'transactional']) {
        expect((await committedOffsets(cluster, group, [place])).get('t-0'), group).toMatchObject({ offset });
      }

      await alterShareOffsets(cluster, 'queue', [{ ...place, offset }]);
      expect(await shareOffsets(cluster, 'queue')).toMatchObject([{ ...place, offset }]);
    }
  },
);

test.skipIf(lacksTar).each(['3.3-killed', '3.6-stopped'])(
  'starting on the Apache Kafka data directory %s logs no warnings',
  async (name) => {
    const directory = unpacked(name);
    // Simulates a log directory at the root of a dedicated disk.
    mkdirSync(join(directory, 'lost+found'));
    const troubles: unknown[] = [];
    const add = (fields: object, message: string): void => void troubles.push({ ...fields, message });
    const logger: Logger = { debug() {}, info() {}, warn: add, error: add, child: () => logger };
    const { config } = loadBrokerConfig({ set: [`log.dirs=${directory}`, 'listeners=PLAINTEXT://127.0.0.1:0'] });
    for (const _life of ['first', 'second']) {
      const broker = await Broker.start({ config, logger });
      const client = broker.localClient();
      const ends = await Promise.all([0, 1].map((partition) => client.listOffset('t', partition, LATEST)));
      expect(ends.toSorted()).toEqual([0, 2]);
      await broker.stop();
    }
    expect(troubles).toEqual([]);
  },
);
