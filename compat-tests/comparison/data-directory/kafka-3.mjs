/**
 * Tests switching images on the same volume: Apache Kafka 3.x fills a directory, Samsa runs on it with the CLUSTER_ID
 * found in many Compose files, and the same Kafka release runs on it again. `npm run test:compat -- kafka-3`; `-- 3.3
 * 3.9` selects releases.
 */
import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { startKafka, startSamsa } from '../../harness/broker.ts';
import { loggingJvm } from '../../harness/java/jvm.ts';
import { compare, describe, settle } from './compare.mjs';
import { dump, fill } from './programs.mjs';
import { still } from './samsa-on-kafka.mjs';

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

const chosen = process.argv.slice(2);
for (const release of RELEASES.filter((each) => chosen.length === 0 || chosen.some((one) => each.startsWith(one)))) {
  const data = mkdtempSync(join(tmpdir(), 'kafka-3-'));
  const what = `a Kafka ${release} directory migrates to Samsa and back: clients see the same data`;
  try {
    console.log(`ok ${what} (${await thereAndBack(release, data)} values)`);
    rmSync(data, { recursive: true, force: true });
  } catch (error) {
    process.exitCode = 1;
    console.log(`not ok ${what}: ${String(error?.stack ?? error)}\n# its directory is kept: ${data}`);
  }
}

async function thereAndBack(release, data) {
  const first = await onKafka(release, data, async (address) => {
    await fill(address, 1);
    return dump(address);
  });
  const samsa = await startSamsa({
    home: { data },
    settings: [...settings, SNAPSHOTS],
    env: { SAMSA_KAFKA_ENV: 'true', CLUSTER_ID },
  });
  let continued;
  try {
    assertSame(release, first, await dump(samsa.address));
    await fill(samsa.address, 2, { more: true });
    continued = await dump(samsa.address);
  } finally {
    await samsa.stop({ keepData: true });
  }
  const snapshots = readdirSync(join(data, '__cluster_metadata-0')).filter((name) => name.endsWith('.checkpoint'));
  assert.notDeepEqual(snapshots, [], 'metadata snapshots');
  return assertSame(release, continued, await onKafka(release, data, dump));
}

async function onKafka(release, data, work) {
  const options = { kafka3: release, hasStaticVoters: true, clusterId: CLUSTER_ID, java: loggingJvm, log: 'pipe' };
  const kafka = await startKafka({ ...options, logDirs: [data], settings });
  try {
    return await work(kafka.address);
  } finally {
    await kafka.stop();
  }
}

function assertSame(release, wanted, found) {
  const { compared, differences } = compare(wanted, found);
  const known = ofOlderReleases.filter(({ before }) => release < before);
  assert.deepEqual(settle(differences, known).left.map(describe), []);
  return compared;
}
