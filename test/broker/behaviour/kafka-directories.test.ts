/**
 * Starts Samsa on data directories created by Apache Kafka. Some contain data, and others have only been formatted. The
 * README files in test/golden describe them.
 */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import {
  describeShareGroupOffsetsRequest,
  describeShareGroupOffsetsResponse,
} from '../../../protocol/schema/90-describe-share-group-offsets.ts';
import type { Isolation } from '../../../src/client/consume/offsets.ts';
import type { LocalClient } from '../../../src/client/local/local-client.ts';
import * as api from '../../support/apis.ts';
import { lacksTar } from '../../support/platform.ts';
import type { RawClient } from '../../support/raw-client.ts';
import { startTestBroker, WITH_CONTROLLER } from '../../support/test-broker.ts';

const golden = join(import.meta.dirname, '../../golden');
const EARLIEST = -2;
const LATEST = -1;
const MAX_TIMESTAMP = -3;
/** The level of metadata.version 4.4-IV2. */
const NEWEST = 33;
/** The timestamp used for the `forTimestamp` lookup. */
const SEARCHED = 1_700_000_000_500;

/** The state that clients saw while Apache Kafka was running on the directory. Samsa must report the same. */
interface Expected {
  readonly topics: Record<string, { readonly id: string; readonly partitions: Record<string, object> }>;
  readonly groups: Record<string, { readonly type: string; readonly offsets: Record<string, number> }>;
  readonly clusterId: string;
  readonly features: string;
}

function unpacked(archive: string): string {
  const directory = mkdtempSync(join(tmpdir(), 'samsa-test-'));
  execFileSync('tar', ['xzf', join(golden, archive), '-C', directory]);
  return directory;
}

async function features(client: RawClient): Promise<Record<string, number>> {
  const response = await client.request(api.apiVersions, 4, { clientSoftwareName: 't', clientSoftwareVersion: '1' });
  return Object.fromEntries(response.finalizedFeatures.map(({ name, maxVersionLevel }) => [name, maxVersionLevel]));
}

async function scramUsers(client: RawClient) {
  const { results } = await client.request(api.describeUserScramCredentials, 0, { users: null });
  return results.map(({ user, credentialInfos }) => [user, credentialInfos]);
}

async function partitionSeen(client: LocalClient, topic: string, partition: number) {
  const offset = (timestamp: number) => client.listOffset(topic, partition, timestamp);
  const earliest = await offset(EARLIEST);
  const latest = await offset(LATEST);
  const read = async (isolation: Isolation) => {
    let count = 0;
    let position = earliest;
    while (position < latest) {
      const [found] = await client.fetch({ partitions: [{ topic, partition, offset: position }], isolation });
      expect(found).toMatchObject({ error: null });
      count += found!.messages.length;
      position = found!.nextOffset;
    }
    return { count, position };
  };
  return {
    earliest,
    latest,
    forTimestamp: await offset(SEARCHED),
    maxTimestamp: await offset(MAX_TIMESTAMP),
    read_uncommitted: await read('read_uncommitted'),
    read_committed: await read('read_committed'),
  };
}

describe.skipIf(lacksTar)('a data directory', () => {
  // The records' hashes are compared separately, by the `data-directory` compatibility suite.
  it.each(['4.3.1', '4.4.0'])(
    'written by Apache Kafka %s keeps its topics, records, groups, users and feature levels',
    { tags: 'long' },
    async (release) => {
      const expected: Expected = JSON.parse(readFileSync(join(golden, 'data-directory', `${release}.json`), 'utf8'));
      const directory = unpacked(`data-directory/${release}.tar.gz`);
      const settings = { 'log.dirs': join(directory, 'data'), 'log.retention.ms': '-1', 'log.cleaner.enable': 'false' };
      const samsa = await startTestBroker(settings, directory);
      const raw = await samsa.connect();
      expect(samsa.broker.clusterId).toBe(expected.clusterId);
      const levels = expected.features.matchAll(/([\w.]+)=FinalizedVersionRange\[[^\]]*max_version_level:(\d+)/g);
      expect(await features(raw)).toEqual(Object.fromEntries(Array.from(levels, ([, name, level]) => [name, +level!])));
      expect(await scramUsers(raw)).toEqual([['alice', [{ mechanism: 1, iterations: 4096 }]]]);
      const client = samsa.broker.localClient();
      for (const [topic, { id, partitions }] of Object.entries(expected.topics)) {
        expect((await client.topicMetadata(topic)).topicId).toBe(id);
        for (const [partition, seen] of Object.entries(partitions)) {
          expect(seen, `${topic}-${partition}`).toMatchObject(await partitionSeen(client, topic, Number(partition)));
        }
      }
      for (const [groupId, { type, offsets }] of Object.entries(expected.groups)) {
        if (type === 'Share') {
          const describe = [describeShareGroupOffsetsRequest, describeShareGroupOffsetsResponse] as const;
          const { groups } = await raw.request(describe, 1, { groups: [{ groupId, topics: null }] });
          const starts = groups[0]!.topics.flatMap(({ topicName, partitions }) =>
            partitions.map(({ partitionIndex, startOffset }) => [`${topicName}-${partitionIndex}`, startOffset]),
          );
          expect(Object.fromEntries(starts), groupId).toEqual(offsets);
          continue;
        }
        const response = await raw.request(api.offsetFetch, 8, { groups: [{ groupId, topics: null }] });
        const committed = response.groups[0]!.topics.flatMap(({ name, partitions }) =>
          partitions.map(({ partitionIndex, committedOffset }) => [`${name}-${partitionIndex}`, committedOffset]),
        );
        expect(Object.fromEntries(committed), groupId).toEqual(offsets);
      }
    },
  );

  it.each([
    ['old-directories/3.3-killed', '', 7],
    ['old-directories/3.6-stopped', '', 14],
    ['data-directory/4.3.1', 'data', 30],
  ])('from an earlier release (%s) keeps its metadata.version until it is upgraded', async (archive, logDir, level) => {
    const directory = unpacked(`${archive}.tar.gz`);
    let samsa = await startTestBroker({ 'log.dirs': join(directory, logDir), 'log.retention.ms': '-1' }, directory);
    for (const [life, expected] of [level, level, NEWEST].entries()) {
      const client = await samsa.connect();
      expect(await features(client)).toMatchObject({ 'metadata.version': expected });
      const topics = [{ name: `made-in-life-${life}`, numPartitions: 1, replicationFactor: 1 }];
      expect((await client.request(api.createTopics, 7, { topics })).topics[0]).toMatchObject({ errorCode: 0 });
      if (life === 1) {
        const featureUpdates = [{ feature: 'metadata.version', maxVersionLevel: NEWEST, upgradeType: 1 }];
        expect(await client.request(api.updateFeatures, 2, { featureUpdates })).toMatchObject({ errorCode: 0 });
      }
      samsa = await samsa.restart();
    }
  });

  // Kafka 4.4 stores a new cluster's bootstrap records in the first checkpoint of the metadata log (KIP-1170).
  it.each([
    ['for a standalone quorum', 'standalone', {}, { 'kraft.version': 1 }],
    ['for static voters', 'static', { ...WITH_CONTROLLER, 'controller.quorum.voters': '1@localhost:9093' }, {}],
  ])(
    'that kafka-storage 4.4.0 formatted %s can be used to start a broker, which then has the formatted feature levels and users',
    async (_, kind, settings, quorum) => {
      const directory = unpacked(`formatted-directories/${kind}.tar.gz`);
      let samsa = await startTestBroker(settings, directory);
      for (const _life of ['first', 'second']) {
        const client = await samsa.connect();
        expect(await features(client)).toEqual({
          'metadata.version': 33,
          'eligible.leader.replicas.version': 1,
          'group.version': 1,
          'share.version': 2,
          'streams.version': 1,
          'transaction.version': 2,
          ...quorum,
        });
        expect(await scramUsers(client)).toEqual([['alice', [{ mechanism: 1, iterations: 4096 }]]]);
        samsa = await samsa.restart();
      }
    },
  );
});
