/** Tests metadata from clusters bootstrapped by Apache Kafka 3.x. */
import { expect, test } from 'vitest';
import { METADATA_VERSION } from '../../../src/broker/metadata/features.ts';
import { DirectoryId, emptyImage } from '../../../src/broker/metadata/image/image.ts';
import { ImageBuilder } from '../../../src/broker/metadata/image/image-builder.ts';
import { imageRecords } from '../../../src/broker/metadata/image/image-records.ts';
import { decodeRecord, metadataRecord } from '../../../src/broker/metadata/image/records.ts';
import { metadataVersionLevel, newClusterFeatures } from '../../../src/broker/metadata/releases.ts';
import { TestCluster } from './control/test-cluster.ts';

test.each(['3.3', '3.4', '3.5', '3.6', '3.7', '3.8', '3.9'])(
  'a snapshot can be written at metadata.version %s',
  (release) => {
    const level = metadataVersionLevel(release)!;
    const cluster = new TestCluster({ features: Object.fromEntries(newClusterFeatures(level)) });
    cluster.start(1, 2);
    cluster.createTopic('orders', [1, 2]);
    const builder = new ImageBuilder(emptyImage('cluster'));
    for (const frame of imageRecords(cluster.state)) builder.replay(decodeRecord(frame));
    const { image } = builder.build(cluster.state);
    expect(image.features.get(METADATA_VERSION)).toBe(level);
    const partitionIn = ({ topicsByName }: typeof image) => topicsByName.get('orders')!.partitions.get(0);
    expect(partitionIn(image)).toEqual(partitionIn(cluster.state));
  },
);

test('the legacy UnfenceBrokerRecord and FenceBrokerRecord are replayed', () => {
  const cluster = new TestCluster();
  cluster.register(1);
  const broker = { id: 1, epoch: 101 };
  cluster.apply({ records: [metadataRecord('UnfenceBrokerRecord', 0, broker)], response: null });
  expect(cluster.state.brokers.get(1)?.fenced).toBe(false);
  cluster.apply({ records: [metadataRecord('FenceBrokerRecord', 0, broker)], response: null });
  expect(cluster.state.brokers.get(1)?.fenced).toBe(true);
});

test('a reassignment keeps one directory per replica at a metadata.version without directory IDs', () => {
  const cluster = new TestCluster({ features: Object.fromEntries(newClusterFeatures(metadataVersionLevel('3.6')!)) });
  cluster.start(1, 2);
  cluster.createTopic('orders', [1]);
  cluster.reassign('orders', 0, [2, 1]);
  expect(cluster.partition('orders')).toMatchObject({
    replicas: [2, 1],
    directories: [DirectoryId.UNASSIGNED, DirectoryId.MIGRATING],
  });
  expect(() => [...imageRecords(cluster.state)]).not.toThrow();
});

test('the reserved directory IDs match org.apache.kafka.common.DirectoryId', () => {
  const uuid = (low: number): string => Buffer.from([...Array(15).fill(0), low]).toString('base64url');
  expect(DirectoryId).toEqual({ MIGRATING: uuid(0), UNASSIGNED: uuid(1), LOST: uuid(2) });
});
