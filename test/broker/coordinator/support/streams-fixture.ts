import type { GroupCoordinatorConfig, GroupNumber } from '../../../../src/broker/coordinator/group/config.ts';
import type { StreamsHeartbeat } from '../../../../src/broker/coordinator/group/streams/request.ts';
import type {
  InternalTopic,
  Subtopology,
  Topology,
} from '../../../../src/broker/coordinator/group/streams/topology.ts';
import type { ConsumerFixture } from './consumer-fixture.ts';
import { DEFAULT_GROUP_COORDINATOR_CONFIG } from './default-configs.ts';
import { GROUP } from './group-fixture.ts';

export function internal(name: string, partitions = 0): InternalTopic {
  return { name, partitions, replicationFactor: 0, topicConfigs: [] };
}

/** Builds a topology from subtopologies, which get the IDs 0, 1, and so on. */
export function topologyOf(...subtopologies: Partial<Subtopology>[]): Topology {
  const empty = {
    sourceTopics: [],
    sourceTopicRegex: [],
    stateChangelogTopics: [],
    repartitionSinkTopics: [],
    repartitionSourceTopics: [],
    copartitionGroups: [],
  };
  return { epoch: 0, subtopologies: subtopologies.map((each, i) => ({ subtopologyId: `${i}`, ...empty, ...each })) };
}

/** A topology that reads `orders` and uses `store` as its state changelog topic. */
export const STATEFUL = topologyOf({ sourceTopics: ['orders'], stateChangelogTopics: [internal('store')] });

/** Builds a coordinator config with the given group configs. Later changes to `configs` take effect. */
export function withGroupConfigs(configs: Partial<Record<GroupNumber, number>>): Partial<GroupCoordinatorConfig> {
  return {
    groupNumber: (groupId, name) => configs[name] ?? DEFAULT_GROUP_COORDINATOR_CONFIG.groupNumber(groupId, name),
  };
}

/**
 * Converts task names to the task fields of a heartbeat. "a0_1" is the active task for subtopology 0, partition 1, and
 * "s0_1" is its standby.
 */
export function reportOf(tasks: Iterable<string>) {
  const ofRole = (role: string) =>
    [...tasks]
      .filter((task) => task.startsWith(role))
      .map((task) => task.slice(1).split('_'))
      .map(([subtopologyId, partition]) => ({ subtopologyId: subtopologyId!, partitions: [Number(partition)] }));
  return { activeTasks: merged(ofRole('a')), standbyTasks: merged(ofRole('s')), warmupTasks: [] };
}

function merged(tasks: readonly { subtopologyId: string; partitions: number[] }[]) {
  return [...new Set(tasks.map(({ subtopologyId }) => subtopologyId))].map((subtopologyId) => ({
    subtopologyId,
    partitions: tasks.flatMap((each) => (each.subtopologyId === subtopologyId ? each.partitions : [])),
  }));
}

type TaskList = readonly {
  readonly subtopologyId?: string | undefined;
  readonly partitions?: readonly number[] | undefined;
}[];

/**
 * Returns the tasks in a heartbeat response as names such as "a0_1" (see `reportOf`), or null if the response has no
 * task lists.
 */
export function tasksOf(response: {
  readonly activeTasks?: TaskList | null | undefined;
  readonly standbyTasks?: TaskList | null | undefined;
}): string[] | null {
  const named = (role: string, list: TaskList) =>
    list.flatMap(({ subtopologyId, partitions = [] }) => partitions.map((each) => `${role}${subtopologyId}_${each}`));
  const { activeTasks, standbyTasks } = response;
  return activeTasks && standbyTasks ? [...named('a', activeTasks), ...named('s', standbyTasks)] : null;
}

/**
 * Sends heartbeats for a streams group's members. Each member runs in its own process unless it specifies a process ID.
 */
export class StreamsMembers {
  readonly #fixture: ConsumerFixture;

  constructor(fixture: ConsumerFixture) {
    this.#fixture = fixture;
  }

  async beat(memberId: string, memberEpoch: number, request: Partial<StreamsHeartbeat> = {}) {
    const heartbeat: StreamsHeartbeat = {
      groupId: GROUP,
      memberId,
      memberEpoch,
      endpointInformationEpoch: 0,
      instanceId: null,
      rackId: null,
      rebalanceTimeoutMs: -1,
      topology: null,
      activeTasks: null,
      standbyTasks: null,
      warmupTasks: null,
      processId: null,
      userEndpoint: null,
      clientTags: null,
      taskOffsets: null,
      taskEndOffsets: null,
      shutdownApplication: false,
      ...request,
    };
    const client = { clientId: 'client', clientHost: '/127.0.0.1', knowsMissingTags: true };
    const { response } = await this.#fixture.coordinator.streamsHeartbeat(heartbeat, client);
    return { ...response, tasks: tasksOf(response)?.join(' ') ?? null };
  }

  enter(memberId: string, request: Partial<StreamsHeartbeat> = {}) {
    const first = { rebalanceTimeoutMs: 60_000, topology: STATEFUL, processId: memberId, ...reportOf([]) };
    return this.beat(memberId, 0, { ...first, ...request });
  }

  /**
   * Sends a heartbeat in which the member reports the tasks that it owns.
   * @param tasks space-separated task names, such as "a0_0 s0_1"
   */
  report(memberId: string, memberEpoch: number, tasks: string) {
    return this.beat(memberId, memberEpoch, reportOf(tasks.split(' ')));
  }

  describe() {
    return this.#fixture.coordinator.describeStreamsGroup(GROUP);
  }
}
