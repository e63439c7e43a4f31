/**
 * Tests switching images on the same volume: Apache Kafka 3.x fills a directory, Samsa runs on it with the CLUSTER_ID
 * found in many Compose files, and the same Kafka release runs on it again.
 *
 * Kafka 3.3 and 3.4 load no group from a partition that has an OffsetCommitValue of version 4, so Samsa must write
 * version 3 below metadata version 3.5.
 */
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'vitest';
import { startBroker } from '../../harness/broker.ts';
import { temporaryDirectory } from '../../harness/cleanup.ts';
import { outputOf, samsaCommand } from '../../harness/commands.ts';
import { loggingJvm } from '../../harness/java/jvm.ts';
import { requesterOf } from '../../harness/raw/connection.ts';
import { isShort, keepOnFailure } from '../../harness/suite.ts';
import { HANG_MS } from '../../harness/wait.ts';
import { compare, settle } from './compare.ts';
import { dump, fill } from './programs.ts';
import { still } from './samsa-on-kafka.ts';

const BROKER = 4;
const RELEASES = ['3.3.2', '3.4.1', '3.5.2', '3.6.2', '3.7.2', '3.8.1', '3.9.1'];
/**
 * This cluster ID is a non-canonical Base64 encoding of a UUID. The canonical encoding ends with `Qg` instead of `Qk`.
 */
const CLUSTER_ID = 'MkU3OEVBNTcwNTJENDM2Qk';
const settings = [...still, 'offsets.topic.num.partitions=3', 'transaction.state.log.num.partitions=3'];
/** Forces Samsa to write a metadata snapshot, which Kafka must then load. */
const SNAPSHOTS = 'metadata.log.max.record.bytes.between.snapshots=1';

/**
 * Known differences in the responses of older Kafka releases, regardless of which broker wrote the directory. A
 * difference applies only to releases earlier than `before`.
 */
const ofOlderReleases = [
  { before: '3.5', path: /^scram$/, reason: 'KRaft has no SCRAM' },
  { before: '3.8', path: /\/maxTimestamp$/, reason: 'the last offset of the batch is returned (KAFKA-16310)' },
  { before: '3.8', path: /^groups\/[^/]+\/type$/, value: '', reason: 'ListGroups has no types' },
];

for (const release of isShort ? RELEASES.slice(0, 1) : RELEASES) {
  test(`a Kafka ${release} directory migrates to Samsa and back: clients see the same data`, () =>
    thereAndBack(release));
}

/** Topic configs that Kafka 3.9 accepts. Kafka 4 has removed the keys of `removed`, and rejects the value of `small`. */
const OLD_TOPICS = {
  plain: {},
  removed: {
    'message.format.version': '3.0',
    'message.timestamp.difference.max.ms': '86400000',
    'message.downconversion.enable': 'false',
  },
  repeated: { 'cleanup.policy': 'compact,delete,compact' },
  small: { 'segment.bytes': '1000' },
};

test('a Kafka 3.9.1 directory with old keys and values is served, and can be repaired', async () => {
  const data = temporaryDirectory('kafka-3');
  keepOnFailure(data);
  await onKafka('3.9.1', data, storeOldConfigs);

  const broker = await startBroker({ logDirs: [data], settings, env: { SAMSA_KAFKA_ENV: 'true', CLUSTER_ID } });
  const samsa = (...args: string[]) => outputOf(samsaCommand(...args, '-b', broker.address), { input: 'new\n' });
  const unusable = async () => (await samsa('cluster')).match(/stored \S+ of \S+ \S+/g) ?? [];
  try {
    for (const topic of Object.keys(OLD_TOPICS)) {
      await samsa('produce', topic, '--key', 'key');
      assert.match(await samsa('consume', topic, '--count', '1'), /new/);
      await samsa('config', 'set', 'topic', topic, 'retention.ms=3600000');
    }
    assert.match(await samsa('config', 'get', 'topic', 'repeated'), /cleanup.policy=compact,delete /);
    assert.deepEqual((await unusable()).sort(), [
      'stored log.segment.bytes of broker default',
      'stored segment.bytes of topic small',
    ]);

    await samsa('config', 'set', 'topic', 'small', 'segment.bytes=2000000');
    await samsa('config', 'unset', 'broker', 'default', 'log.segment.bytes');
    assert.deepEqual(await unusable(), []);
  } finally {
    await broker.stop();
  }
});

async function storeOldConfigs(address: string) {
  const request = requesterOf(address);
  const listOf = (configs: Record<string, string>) => Object.entries(configs).map(([name, value]) => ({ name, value }));

  const topics = Object.entries(OLD_TOPICS).map(([name, configs]) => ({
    name,
    numPartitions: 1,
    replicationFactor: 1,
    configs: listOf(configs),
  }));
  const created = await request('CreateTopics', 7, { topics, timeoutMs: HANG_MS });

  const configs = listOf({ 'log.segment.bytes': '5000', 'log.message.timestamp.difference.max.ms': '86400000' });
  const resources = [{ resourceType: BROKER, resourceName: '', configs }];
  const altered = await request('AlterConfigs', 2, { resources });
  for (const { errorCode, errorMessage } of [...created.topics, ...altered.responses]) {
    assert.equal(errorCode, 0, errorMessage ?? undefined);
  }
}

async function thereAndBack(release: string) {
  const data = temporaryDirectory('kafka-3');
  keepOnFailure(data);
  const first = await onKafka(release, data, async (address) => {
    await fill(address, 1);
    return dump(address);
  });
  const samsa = await startBroker({
    logDirs: [data],
    settings: [...settings, SNAPSHOTS],
    env: { SAMSA_KAFKA_ENV: 'true', CLUSTER_ID },
  });
  let continued: unknown;
  try {
    assertSame(release, first, await dump(samsa.address));
    await fill(samsa.address, 2, { more: true });
    // Reading a position can store it again (ADR 0345), and a dump does that after it has read the offsets topic.
    await dump(samsa.address);
    continued = await dump(samsa.address);
  } finally {
    await samsa.stop();
  }
  const snapshots = readdirSync(join(data, '__cluster_metadata-0')).filter((name) => name.endsWith('.checkpoint'));
  assert.notDeepEqual(snapshots, [], 'metadata snapshots');
  assertSame(release, continued, await onKafka(release, data, dump));
}

async function onKafka(release: string, data: string, work: (address: string) => Promise<unknown>) {
  const options = { hasStaticVoters: true, clusterId: CLUSTER_ID, java: loggingJvm };
  const kafka = await startBroker({ kind: `kafka-${release}`, ...options, logDirs: [data], settings });
  try {
    return await work(kafka.address);
  } finally {
    await kafka.stop();
  }
}

function assertSame(release: string, wanted: unknown, found: unknown) {
  const { compared, differences } = compare(wanted, found);
  const known = ofOlderReleases.filter(({ before }) => release < before);
  assert.deepEqual(settle(differences, known).left, []);
  console.log(`${compared} values compared`);
}
