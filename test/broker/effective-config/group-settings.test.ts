import { expect, it } from 'vitest';
import { loadBrokerConfig } from '../../../src/broker/config/load-broker-config.ts';
import { groupCoordinatorConfig } from '../../../src/broker/effective-config/component-options.ts';
import { DEFAULT_GROUP_COORDINATOR_CONFIG } from '../coordinator/support/default-configs.ts';

it("consumer group assignors can be configured by Java class name, as they are in Kafka 3's default config", () => {
  const assignors = 'org.apache.kafka.coordinator.group.assignor';
  const set = [`group.consumer.assignors=${assignors}.UniformAssignor,${assignors}.RangeAssignor`];
  const { consumerAssignors } = groupCoordinatorConfig(
    loadBrokerConfig({ set }).config,
    DEFAULT_GROUP_COORDINATOR_CONFIG,
  );
  expect(consumerAssignors).toEqual(['uniform', 'range']);
});
