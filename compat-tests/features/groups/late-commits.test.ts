/**
 * A commit can arrive after its partition has lost the records that it covers. Only its leader epoch shows that, and
 * either the client or the coordinator must validate it (ADR 0345).
 */
import assert from 'node:assert/strict';
import { readFileSync, rmSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { batches, buildBatch } from 'samsa-kafka/protocol';
import { beforeAll, onTestFinished, test } from 'vitest';
import { CLIENT_HABITS } from '../../../test/support/client-habits.ts';
import { Raw, requesterOf } from '../../harness/raw/connection.ts';
import { useBroker } from '../../harness/suite.ts';
import { until } from '../../harness/wait.ts';
import { installMembers, startMember, Watch } from './members.ts';

const TOPIC = 'orders';

const programs = installMembers('java', 'franz-go', 'librdkafka', 'kafka-python');
const broker = await useBroker({ settings: ['samsa.durable=false'] });
const request = requesterOf(broker.address);
let lostEpoch: number;

// The offsets 1 and 2 are lost, and three new records follow offset 0.
beforeAll(async () => {
  await request('CreateTopics', 7, { topics: [{ name: TOPIC, numPartitions: 1, replicationFactor: 1 }] });
  await broker.restart();
  await append('kept', 'lost', 'lost');
  await broker.kill();

  const segment = join(broker.data, `${TOPIC}-0`, `${'0'.repeat(20)}.log`);
  const [kept] = batches(readFileSync(segment));
  lostEpoch = kept!.partitionLeaderEpoch;
  truncateSync(segment, kept!.sizeInBytes);
  rmSync(join(broker.data, '.disk-session'), { force: true });
  await broker.start();
  await append('new', 'new', 'new');
});

test.for([
  { client: 'java', protocol: 'classic', validator: 'client' },
  { client: 'java', protocol: 'consumer', validator: 'client' },
  { client: 'franz-go', protocol: 'classic', validator: 'client' },
  { client: 'librdkafka', protocol: 'classic', validator: 'coordinator' },
  { client: 'kafka-python', protocol: 'classic', validator: 'coordinator' },
] as const)('$client with the $protocol protocol reads all new records', async ({ client, protocol, validator }) => {
  const groupId = `${client}-${protocol}`;
  await commitLate(groupId, CLIENT_HABITS[client].softwareName);
  const { topics } = await request('OffsetFetch', 7, { groupId, topics: [{ name: TOPIC, partitionIndexes: [0] }] });
  assert.equal(topics[0]!.partitions[0]!.committedOffset, validator === 'client' ? 3 : 1);

  const watch = new Watch();
  const member = startMember(client, watch, [
    ...programs[client],
    broker.address,
    groupId,
    TOPIC,
    `group.protocol=${protocol}`,
  ]);
  onTestFinished(() => member.kill());
  await watch.when('reading the last record', () => watch.reads.has('0:3'));
  assert.deepEqual([...watch.reads.keys()], ['0:1', '0:2', '0:3']);
});

async function append(...values: string[]): Promise<void> {
  for (const value of values) {
    const record = { key: null, value: Buffer.from(value), headers: [], timestamp: Date.now() };
    const topicData = [{ name: TOPIC, partitionData: [{ index: 0, records: buildBatch([record]) }] }];
    await until('a leader', async () => {
      const { responses } = await request('Produce', 9, { acks: -1, topicData });
      return responses[0]!.partitionResponses[0]!.errorCode === 0;
    });
  }
}

/** Sends the commit of a consumer that had read the lost records. */
async function commitLate(groupId: string, clientSoftwareName: string): Promise<void> {
  const raw = await Raw.connect(broker.address);
  onTestFinished(() => void raw.close());
  await raw.request('ApiVersions', 3, { clientSoftwareName, clientSoftwareVersion: '1' });
  const partitions = [{ partitionIndex: 0, committedOffset: 3, committedLeaderEpoch: lostEpoch }];
  await until(`a commit of ${groupId}`, async () => {
    await raw.request('FindCoordinator', 3, { key: groupId });
    const { topics } = await raw.request('OffsetCommit', 8, { groupId, topics: [{ name: TOPIC, partitions }] });
    return topics[0]!.partitions[0]!.errorCode === 0;
  });
}
