import { type ErrorName, toKafkaError } from '../../../../protocol/errors.ts';
import type { GroupCoordinatorConfig } from '../../../../src/broker/coordinator/group/config.ts';
import type { Heartbeat, HeartbeatResult } from '../../../../src/broker/coordinator/group/consumer/request.ts';
import {
  type Change,
  emptyImage,
  makeImage,
  type PartitionRegistration,
  type TopicImage,
} from '../../../../src/broker/metadata/image/image.ts';
import { matchRe2 } from '../../../support/patterns.ts';
import type { FakePartitionWriter } from './fake-partition-writer.ts';
import { GROUP, GroupFixture } from './group-fixture.ts';

export const PARTITION: Omit<PartitionRegistration, 'partition'> = {
  replicas: [1],
  isr: [1],
  removingReplicas: [],
  addingReplicas: [],
  leader: 1,
  leaderEpoch: 0,
  partitionEpoch: 0,
  directories: [],
  leaderRecoveryState: 0,
  elr: [],
  lastKnownElr: [],
  formerReplicas: [],
  lossEpoch: -1,
};

/** Returns a topic ID for tests, derived from the topic name by padding it to 16 bytes. */
export function topicId(name: string): string {
  return Buffer.from(name.padEnd(16, '.')).toString('base64url');
}

/** A list of partitions in text form, such as "orders 0 1 2, payments 0". */
export type Partitions = string;

/** A fixture for consumer groups and their topics. Members are identified by member ID. */
export class ConsumerFixture extends GroupFixture {
  static async start(
    topics: Readonly<Record<string, number>> = { orders: 6 },
    config: Partial<GroupCoordinatorConfig> = {},
    writer?: FakePartitionWriter,
  ): Promise<ConsumerFixture> {
    const fixture = new ConsumerFixture(config, writer);
    await fixture.setTopics(topics);
    await fixture.coordinator.elect(0, 0);
    return fixture;
  }

  /** Replaces all topics in the metadata. `topics` maps each topic name to its partition count. */
  async setTopics(topics: Readonly<Record<string, number>>, ids: Readonly<Record<string, string>> = {}): Promise<void> {
    const before = this.image.topicsByName;
    const after = new Map<string, TopicImage>();
    for (const [name, count] of Object.entries(topics)) {
      const partitions = new Map(
        Array.from({ length: count }, (_, partition) => [partition, { partition, ...PARTITION }]),
      );
      after.set(name, { name, id: ids[name] ?? topicId(name), partitions });
    }
    this.image = makeImage({
      ...emptyImage('cluster'),
      offset: this.image.offset + 1,
      topicsByName: after,
      topicsById: new Map(Array.from(after.values(), (topic) => [topic.id, topic])),
    });
    const changes: Change<TopicImage>[] = [];
    for (const name of new Set([...before.keys(), ...after.keys()])) {
      changes.push({ before: before.get(name) ?? null, after: after.get(name) ?? null });
    }
    await this.coordinator.topicsChanged(changes);
  }

  match = matchRe2;

  beat(
    memberId: string,
    memberEpoch: number,
    request: Partial<Heartbeat> = {},
    mayDescribe: (topic: string) => boolean = () => true,
    clientId = 'client',
  ): Promise<HeartbeatResult> {
    const heartbeat: Heartbeat = {
      groupId: GROUP,
      memberId,
      memberEpoch,
      instanceId: null,
      rackId: null,
      rebalanceTimeoutMs: -1,
      subscribedTopicNames: null,
      subscribedTopicRegex: null,
      serverAssignor: null,
      topicPartitions: null,
      ...request,
    };
    const client = { clientId, clientHost: '/127.0.0.1', createsMemberId: true, mayDescribe, match: this.match };
    return this.coordinator.consumerHeartbeat(heartbeat, client);
  }

  enter(memberId: string, request: Partial<Heartbeat> = {}, clientId?: string): Promise<HeartbeatResult> {
    const topics = request.subscribedTopicRegex === undefined ? ['orders'] : null;
    const first = { rebalanceTimeoutMs: 60_000, subscribedTopicNames: topics, topicPartitions: [], ...request };
    return this.beat(memberId, 0, first, undefined, clientId);
  }

  /** Sends a heartbeat in which the member reports that it owns `partitions`. */
  report(memberId: string, memberEpoch: number, partitions: Partitions): Promise<HeartbeatResult> {
    return this.beat(memberId, memberEpoch, { topicPartitions: parsePartitions(partitions) });
  }

  refusal(response: Promise<HeartbeatResult>): Promise<ErrorName> {
    return response.then(
      () => 'NONE',
      (failure: unknown) => toKafkaError(failure).error,
    );
  }

  /** Returns the group's state and the partitions of each member. */
  async overview(groupId = GROUP) {
    const { groupState, members } = await this.coordinator.describeConsumerGroup(groupId);
    const owned = members.map(({ memberId, assignment }) => [memberId, textOf(assignment.topicPartitions)]);
    return { groupState, ...Object.fromEntries(owned.sort(([a], [b]) => (a! < b! ? -1 : 1))) };
  }
}

export function parsePartitions(text: Partitions) {
  if (text === '') return [];
  return text.split(', ').map((topic) => {
    const [name, ...partitions] = topic.split(' ');
    return { topicId: topicId(name!), partitions: partitions.map(Number) };
  });
}

export function textOf(
  partitions: readonly { readonly topicId: string; readonly partitions: readonly number[] }[],
): Partitions {
  return partitions
    .map(({ topicId, partitions }) => {
      const name = Buffer.from(topicId, 'base64url').toString().replace(/\.+$/, '');
      return [name, ...[...partitions].sort((a, b) => a - b)].join(' ');
    })
    .sort()
    .join(', ');
}

/** Returns the assignment in a heartbeat response, or null if the assignment has not changed. */
export function assignmentOf({ assignment }: HeartbeatResult): Partitions | null {
  return assignment === null ? null : textOf(assignment.topicPartitions);
}
