import { expect, it } from 'vitest';
import { ConfigResourceType } from '../../../protocol/constants.ts';
import { Coordinators } from '../../../src/broker/coordinator/coordinators.ts';
import { emptyImage } from '../../../src/broker/metadata/image/image.ts';
import { ImageBuilder } from '../../../src/broker/metadata/image/image-builder.ts';
import { metadataRecord } from '../../../src/broker/metadata/image/records.ts';
import { BrokerMetadata } from '../../../src/broker/node/broker-metadata.ts';
import { silentLogger } from '../../../src/common/platform/logging/logger.ts';
import { uuid } from '../metadata/control/test-cluster.ts';

const NODE_ID = 1;
const TOPICS = ['a', 'b', 'c'];

/** Changes one config of each given resource in a single image, and returns the resources that the broker updates. */
async function updatesAfter(...resources: readonly (readonly [type: number, name: string])[]): Promise<string[]> {
  const position = { offset: 1, epoch: 1, controllerId: NODE_ID };
  const before = new ImageBuilder(emptyImage('cluster'));
  for (const name of TOPICS) before.replay(metadataRecord('TopicRecord', 0, { name, topicId: uuid(name, 0) }));
  const after = new ImageBuilder(before.build(position).image);
  for (const [resourceType, resourceName] of resources) {
    const value = { resourceType, resourceName, name: 'retention.ms', value: '1' };
    after.replay(metadataRecord('ConfigRecord', 0, value));
  }
  const { image, delta } = after.build({ ...position, offset: 2 });
  const updates: string[] = [];
  const brokerMetadata = new BrokerMetadata({
    nodeId: NODE_ID,
    replicas: { apply: async () => {} },
    coordinators: new Coordinators([], silentLogger),
    onBrokerConfigs: () => void updates.push('the broker'),
    onTopicConfigs: (topics) => void updates.push(...Array.from(topics, ({ name }) => name)),
  });
  await brokerMetadata.apply(image, delta);
  return updates;
}

it('a config change causes the broker to update each affected resource exactly once', async () => {
  const { TOPIC, BROKER, GROUP } = ConfigResourceType;
  expect(await updatesAfter([TOPIC, 'b'])).toEqual(['b']);
  expect(await updatesAfter([TOPIC, 'c'], [TOPIC, 'a'])).toEqual(['c', 'a']);
  expect(await updatesAfter([TOPIC, 'deleted'], [GROUP, 'a'])).toEqual([]);
  expect(await updatesAfter([BROKER, '2'])).toEqual([]);
  expect(await updatesAfter([BROKER, ''], [TOPIC, 'b'], [BROKER, '1'])).toEqual(['the broker', ...TOPICS]);
});
