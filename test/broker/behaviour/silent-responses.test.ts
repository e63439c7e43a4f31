/**
 * Apache Kafka sends unset strings as null in some responses, and as empty strings (the schema default) in others. The
 * expected values here were taken from Kafka. `npm run test:compat -- differential --full` compares many more
 * responses.
 */
import { expect, it } from 'vitest';
import { describeQuorumRequest, describeQuorumResponse } from '../../../protocol/schema/55-describe-quorum.ts';
import * as api from '../../support/apis.ts';
import { startTestBroker } from '../../support/test-broker.ts';

it('unset string fields in responses are null or empty, matching Apache Kafka', async () => {
  const samsa = await startTestBroker({
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ANONYMOUS',
  });
  const client = await samsa.connect();
  const acl = {
    resourceType: 2,
    resourceName: 't',
    resourcePatternType: 3,
    principal: 'User:a',
    host: '*',
    operation: 3,
    permissionType: 3,
  };
  const anyAcl = { resourceTypeFilter: 1, patternTypeFilter: 1, operation: 1, permissionType: 1 };

  const { topics } = await client.request(api.createTopics, 7, {
    topics: [{ name: 't', numPartitions: 1, replicationFactor: 1 }],
  });
  expect(topics[0]?.errorMessage).toBeNull();
  const created = await client.request(api.createAcls, 3, { creations: [acl] });
  expect(created.results[0]?.errorMessage).toBe('');
  expect((await client.request(api.describeAcls, 3, anyAcl)).errorMessage).toBe('');
  const deleted = await client.request(api.deleteAcls, 3, { filters: [anyAcl] });
  expect(deleted.filterResults[0]?.errorMessage).toBeNull();
  const resources = [{ resourceType: 2, resourceName: 't', configurationKeys: null }];
  const configs = await client.request(api.describeConfigs, 4, { resources });
  expect(configs.results[0]?.errorMessage).toBe('');
  expect((await client.request(api.describeClientQuotas, 1, { components: [] })).errorMessage).toBe('');
  expect((await client.request(api.describeUserScramCredentials, 0, { users: null })).errorMessage).toBe('');

  const { coordinators } = await client.request(api.findCoordinator, 4, { coordinatorKeys: ['g'] });
  expect(coordinators[0]?.errorMessage).toBe('');
  expect((await client.request(api.findCoordinator, 3, { key: 'g' })).errorMessage).toBe('NONE');

  const nothing = [{ topicName: 't', partitions: [{ partitionIndex: 0 }] }];
  const quorum = await client.request([describeQuorumRequest, describeQuorumResponse], 2, { topics: nothing });
  expect(quorum.topics[0]?.partitions[0]?.errorMessage).toContain('__cluster_metadata-0');
});
