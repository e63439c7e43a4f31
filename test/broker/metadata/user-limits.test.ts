/**
 * Tests the limit on the number of metadata records that one request may generate (Kafka's `MAX_RECORDS_PER_USER_OP`).
 */
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { type Acl, AclOperation, AclPermission, PatternType, ResourceType } from '../../../protocol/acls.ts';
import * as aclRules from '../../../src/broker/metadata/image/acls.ts';
import { securityRecords } from '../../../src/broker/metadata/image/security-records.ts';
import { requestsTo } from '../../support/controller.ts';
import { TestNode } from './test-node.ts';

let test: TestNode;
beforeEach(async () => {
  test = new TestNode();
  await test.startBroker();
});
afterEach(async () => {
  await test.node.close();
  test.remove();
});

function acls(from: number, count: number): Acl[] {
  return Array.from({ length: count }, (_, index) => ({
    resourceType: ResourceType.TOPIC,
    resourceName: `t${from + index}`,
    patternType: PatternType.LITERAL,
    principal: 'User:alice',
    host: '*',
    operation: AclOperation.READ,
    permissionType: AclPermission.ALLOW,
  }));
}

it('a request can create at most 10,000 ACLs', { tags: 'long' }, async () => {
  const { controller } = test.node;
  await expect(requestsTo(controller).createAcls(acls(0, 10_001))).rejects.toMatchObject({
    error: 'POLICY_VIOLATION',
    message: expect.stringMatching(/more than 10000 metadata changes/),
  });
  await requestsTo(controller).createAcls(acls(0, 10_000));
  expect(securityRecords(test.node.image()).acls.size).toBe(10_000);
});

it('CreateAcls builds no keys for the stored ACLs', async () => {
  const requests = requestsTo(test.node.controller);
  await requests.createAcls(acls(0, 100));
  const spy = vi.spyOn(aclRules, 'aclKey');
  onTestFinished(() => spy.mockRestore());
  await requests.createAcls(acls(99, 2));
  // One for each requested ACL, and one for the new ACL in each of the controller's and the loader's image.
  expect(spy).toHaveBeenCalledTimes(4);
  expect(securityRecords(test.node.image()).acls.size).toBe(101);
});

it('a request can delete at most 10,000 ACLs', { tags: 'long' }, async () => {
  const { controller } = test.node;
  await requestsTo(controller).createAcls(acls(0, 10_000));
  await requestsTo(controller).createAcls(acls(10_000, 1));
  const any = {
    resourceType: ResourceType.ANY,
    resourceName: null,
    patternType: PatternType.ANY,
    principal: null,
    host: null,
    operation: AclOperation.ANY,
    permissionType: AclPermission.ANY,
  };
  await expect(requestsTo(controller).deleteAcls([any])).rejects.toMatchObject({
    error: 'INVALID_REQUEST',
    message: expect.stringMatching(/more than 10000 ACLs/),
  });
  await requestsTo(controller).deleteAcls([{ ...any, resourceName: 't0' }]);
  await requestsTo(controller).deleteAcls([any]);
  expect(securityRecords(test.node.image()).acls.size).toBe(0);
});

it.each([
  { problem: 'need more than 1000000 comparisons with ACLs', allowed: 1000, host: '10.0.0.1', left: 1000 },
  { problem: 'have more than 100000 matches in total', allowed: 100, host: null, left: 0 },
])('DeleteAcls is rejected if its filters $problem', async ({ problem, allowed, host, left }) => {
  const requests = requestsTo(test.node.controller);
  await requests.createAcls(acls(0, 1000));
  const filters = (length: number) =>
    Array.from({ length }, () => ({ ...acls(0, 1)[0]!, resourceName: null, principal: null, host }));
  await expect(requests.deleteAcls(filters(allowed + 1))).rejects.toMatchObject({
    error: 'INVALID_REQUEST',
    message: expect.stringContaining(problem),
  });
  expect(securityRecords(test.node.image()).acls.size).toBe(1000);
  await requests.deleteAcls(filters(allowed));
  expect(securityRecords(test.node.image()).acls.size).toBe(left);
});

describe('a request that would exhaust memory is rejected before it is executed', () => {
  const names = (count: number) => Array.from({ length: count }, (_, index) => `t${index}`);

  it('when creating topics', async () => {
    const topics = names(10_000).map((name) => ({
      name,
      numPartitions: 10_000,
      replicationFactor: 1,
      assignments: [],
      configs: [],
    }));
    await expect(requestsTo(test.node.controller).createTopics({ topics, validateOnly: false })).rejects.toMatchObject({
      error: 'POLICY_VIOLATION',
      message: expect.stringMatching(/creates more than 10000 /),
    });
  });

  it('when creating partitions', async () => {
    const { controller } = test.node;
    const topics = names(2_000).map((name) => ({
      name,
      numPartitions: 1,
      replicationFactor: 1,
      assignments: [],
      configs: [],
    }));
    await requestsTo(controller).createTopics({ topics, validateOnly: false });
    const refused = {
      error: 'POLICY_VIOLATION',
      message: expect.stringMatching(/adds \d+ partitions.*at most 10000 /),
    };
    for (const counts of [topics.map(() => 10_000), [10_002], [10_000, 3]]) {
      const more = counts.map((count, at) => ({ name: `t${at}`, count, assignments: null }));
      const request = { topics: more, validateOnly: true };
      await expect(requestsTo(controller).createPartitions(request)).rejects.toMatchObject(refused);
    }
  });
});

it('a request fails for all of its topics if one topic has too many partitions', async () => {
  const topic = { replicationFactor: 1, assignments: [], configs: [] };
  const topics = [
    { name: 'few', numPartitions: 1, ...topic },
    { name: 'many', numPartitions: 10_000, ...topic },
  ];
  await expect(requestsTo(test.node.controller).createTopics({ topics, validateOnly: false })).rejects.toMatchObject({
    error: 'POLICY_VIOLATION',
  });
  expect(test.node.image().topicsByName.size).toBe(0);
});

it('name collisions are detected among thousands of topics in one request', { tags: 'long' }, async () => {
  const { controller } = test.node;
  const topics = (mark: string) =>
    Array.from({ length: 4_900 }, (_, index) => ({
      name: `a${mark}${index + 10_000}`,
      numPartitions: 1,
      replicationFactor: 1,
      assignments: [],
      configs: [],
    }));
  await requestsTo(controller).createTopics({ topics: topics('.'), validateOnly: false });
  const again = await requestsTo(controller).createTopics({ topics: topics('_'), validateOnly: false });
  expect(again.map(({ error }) => error?.message)).toEqual(
    topics('_').map(({ name }) =>
      expect.stringContaining(`'${name}' and the existing topic '${name.replace('_', '.')}'`),
    ),
  );
});
