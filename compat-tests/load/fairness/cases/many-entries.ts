/**
 * For each API, sends one request with hundreds of thousands of entries, most of which refer to nonexistent resources.
 */

import type { ApiName, RequestOf } from '../../../harness/raw/connection.ts';
import type { Case } from '../case.ts';
import { exchange, framed } from '../load.ts';

const mostEntries = 500_000;
/** The broker rejects a request that changes cluster metadata if it has more entries than this. */
const mostChanges = 49_000;
const withAcls = {
  settings: [
    'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users=User:ANONYMOUS',
  ],
};

const named = (i: number) => ({ name: `name-${i}` });
const partition = (i: number) => ({ partitionIndex: i });

/** For each API, the version and a function that builds the request. `many` generates its entries. */
type Requests = {
  [Api in ApiName]?: [version: number, body: (many: <T>(make: (i: number) => T) => T[]) => RequestOf<Api>];
};

const requests: Requests = {
  Produce: [
    9,
    (many) => ({ acks: 1, topicData: [{ name: 'a', partitionData: many((index) => ({ index, records: null })) }] }),
  ],
  Fetch: [
    12,
    (many) => ({
      maxWaitMs: 500,
      minBytes: 1,
      maxBytes: 1e6,
      topics: [{ topic: 'a', partitions: many((i) => ({ partition: i, partitionMaxBytes: 1e6 })) }],
    }),
  ],
  ListOffsets: [
    7,
    (many) => ({
      replicaId: -1,
      topics: [{ name: 'a', partitions: many((i) => ({ partitionIndex: i, timestamp: -1n })) }],
    }),
  ],
  Metadata: [9, (many) => ({ topics: many(named), allowAutoTopicCreation: true })],
  OffsetCommit: [
    8,
    (many) => ({ groupId: 'g', generationIdOrMemberEpoch: -1, topics: [{ name: 'a', partitions: many(partition) }] }),
  ],
  OffsetFetch: [
    8,
    (many) => ({ groups: [{ groupId: 'g', topics: [{ name: 'a', partitionIndexes: many((i) => i) }] }] }),
  ],
  FindCoordinator: [4, (many) => ({ keyType: 0, coordinatorKeys: many((i) => `group-${i}`) })],
  JoinGroup: [
    5,
    (many) => ({
      groupId: 'g',
      sessionTimeoutMs: 10_000,
      rebalanceTimeoutMs: 10_000,
      protocolType: 'consumer',
      protocols: many((i) => ({ ...named(i), metadata: Buffer.alloc(0) })),
    }),
  ],
  LeaveGroup: [5, (many) => ({ groupId: 'g', members: many((i) => ({ memberId: `member-${i}` })) })],
  SyncGroup: [
    5,
    (many) => ({
      groupId: 'g',
      memberId: 'm',
      assignments: many((i) => ({ memberId: `member-${i}`, assignment: Buffer.alloc(0) })),
    }),
  ],
  DescribeGroups: [5, (many) => ({ groups: many((i) => `group-${i}`) })],
  ListGroups: [5, (many) => ({ statesFilter: many((i) => `state-${i}`) })],
  DeleteRecords: [2, (many) => ({ timeoutMs: 1000, topics: [{ name: 'a', partitions: many(partition) }] })],
  OffsetForLeaderEpoch: [4, (many) => ({ topics: [{ topic: 'a', partitions: many((i) => ({ partition: i })) }] })],
  DescribeConfigs: [
    4,
    (many) => ({ resources: many((i) => ({ resourceType: 32, resourceName: `group-${i}`, configurationKeys: null })) }),
  ],
  AlterReplicaLogDirs: [
    2,
    (many) => ({ dirs: [{ path: '/missing', topics: [{ name: 'a', partitions: many((i) => i) }] }] }),
  ],
  DescribeLogDirs: [4, (many) => ({ topics: [{ topic: 'a', partitions: many((i) => i) }] })],
  CreateDelegationToken: [
    3,
    (many) => ({
      ownerPrincipalType: null,
      ownerPrincipalName: null,
      renewers: many((i) => ({ principalType: 'User', principalName: `user-${i}` })),
    }),
  ],
  DescribeDelegationToken: [
    3,
    (many) => ({ owners: many((i) => ({ principalType: 'User', principalName: `user-${i}` })) }),
  ],
  DeleteGroups: [2, (many) => ({ groupsNames: many((i) => `group-${i}`) })],
  OffsetDelete: [0, (many) => ({ groupId: 'g', topics: [{ name: 'a', partitions: many(partition) }] })],
  DescribeClientQuotas: [
    1,
    (many) => ({ components: many((i) => ({ entityType: 'user', matchType: 0, match: `user-${i}` })) }),
  ],
  DescribeUserScramCredentials: [0, (many) => ({ users: many(named) })],
  ListConfigResources: [1, (many) => ({ resourceTypes: many(() => 2) })],
  DescribeTopicPartitions: [0, (many) => ({ topics: many(named) })],
  ListPartitionReassignments: [0, (many) => ({ topics: [{ name: 'a', partitionIndexes: many((i) => i) }] })],
  DescribeQuorum: [2, (many) => ({ topics: [{ topicName: 'a', partitions: many(partition) }] })],
};

/** The APIs that change the cluster's metadata. */
const changes: Requests = {
  CreateTopics: [
    7,
    (many) => ({ validateOnly: true, topics: many((i) => ({ ...named(i), numPartitions: 1, replicationFactor: 5 })) }),
  ],
  DeleteTopics: [6, (many) => ({ topics: many(named) })],
  CreateAcls: [
    3,
    (many) => ({
      creations: many((i) => ({
        resourceType: 2,
        resourceName: `topic-${i}`,
        principal: 'wrong',
        host: '*',
        operation: 3,
        permissionType: 3,
      })),
    }),
  ],
  DeleteAcls: [
    3,
    (many) => ({
      filters: many((i) => ({
        resourceTypeFilter: 2,
        resourceNameFilter: `topic-${i}`,
        principalFilter: null,
        hostFilter: null,
        operation: 3,
        permissionType: 3,
      })),
    }),
  ],
  AlterConfigs: [
    2,
    (many) => ({ resources: many((i) => ({ resourceType: 2, resourceName: `topic-${i}`, configs: [] })) }),
  ],
  IncrementalAlterConfigs: [
    1,
    (many) => ({ resources: many((i) => ({ resourceType: 2, resourceName: `topic-${i}`, configs: [] })) }),
  ],
  CreatePartitions: [3, (many) => ({ topics: many((i) => ({ ...named(i), count: 2, assignments: null })) })],
  ElectLeaders: [2, (many) => ({ electionType: 0, topicPartitions: [{ topic: 'a', partitions: many((i) => i) }] })],
  AlterPartitionReassignments: [0, (many) => ({ topics: [{ name: 'a', partitions: many(partition) }] })],
  AlterClientQuotas: [
    1,
    (many) => ({ entries: many((i) => ({ entity: [{ entityType: 'wrong', entityName: `user-${i}` }], ops: [] })) }),
  ],
  AlterUserScramCredentials: [0, (many) => ({ deletions: many((i) => ({ ...named(i), mechanism: 1 })) })],
  UpdateFeatures: [2, (many) => ({ featureUpdates: many((i) => ({ feature: `feature-${i}`, maxVersionLevel: 1 })) })],
};

function caseOf([api, [version, body]]: [string, NonNullable<Requests[ApiName]>], entries: number) {
  return {
    name: `${api} with ${entries} entries`,
    broker: api.endsWith('Acls') ? withAcls : {},
    async run({ address }) {
      const request = framed(
        api as ApiName,
        version,
        body((make) => Array.from({ length: entries }, (_, i) => make(i))),
      );
      const startedMs = performance.now();
      const bytes = await exchange(address, request);
      return `${(request.length / 1e6).toFixed(1)} MB request, response of ${(bytes / 1e6).toFixed(1)} MB after ${((performance.now() - startedMs) / 1000).toFixed(1)} s`;
    },
  } satisfies Case;
}

export const manyEntries = [
  ...Object.entries({ ...requests, ...changes }).map((each) => caseOf(each, mostEntries)),
  ...Object.entries(changes).map((each) => caseOf(each, mostChanges)),
];
