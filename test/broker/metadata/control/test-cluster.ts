/**
 * An in-memory test cluster. It has no metadata log, so each change that the controller makes takes effect immediately.
 */
import { AlterConfigOp, ConfigResourceType } from '../../../../protocol/constants.ts';
import { alterPartitions } from '../../../../src/broker/metadata/control/alter-partition.ts';
import { fenceBroker, registerBroker } from '../../../../src/broker/metadata/control/broker-control.ts';
import { type BrokerSituation, brokerHeartbeat } from '../../../../src/broker/metadata/control/broker-heartbeat.ts';
import { incrementalAlterConfigs } from '../../../../src/broker/metadata/control/config-control.ts';
import { electLeaders } from '../../../../src/broker/metadata/control/leader-election.ts';
import { alterReassignments } from '../../../../src/broker/metadata/control/reassignment-control.ts';
import { createTopics } from '../../../../src/broker/metadata/control/topic-control.ts';
import type { ControllerConfig } from '../../../../src/broker/metadata/controller-config.ts';
import type {
  BrokerHeartbeatRequest,
  BrokerRegistrationRequest,
} from '../../../../src/broker/metadata/controller-requests.ts';
import { supportedFeatures } from '../../../../src/broker/metadata/features.ts';
import {
  emptyImage,
  type MetadataDelta,
  type MetadataImage,
  type PartitionRegistration,
} from '../../../../src/broker/metadata/image/image.ts';
import { ImageBuilder } from '../../../../src/broker/metadata/image/image-builder.ts';
import type { MetadataRecord } from '../../../../src/broker/metadata/image/records.ts';
import { newClusterFeatures } from '../../../../src/broker/metadata/releases.ts';
import { seededRandom } from '../../../../src/common/platform/random.ts';
import { config as defaults } from '../test-node.ts';

export const PREFERRED = 0;
export const UNCLEAN = 1;

/**
 * Builds a deterministic UUID for tests. For example, `uuid('A', 1)` can serve as an incarnation ID or directory ID for
 * broker 1.
 */
export function uuid(name: string, brokerId: number): string {
  return `${name}${String(brokerId).padStart(20, '0')}A`;
}

export interface TestClusterOptions {
  readonly config?: Partial<ControllerConfig>;
  /** Feature levels that differ from a new cluster's defaults. */
  readonly features?: Readonly<Record<string, number>>;
}

export class TestCluster {
  readonly config: ControllerConfig;
  state: MetadataImage;
  /** The metadata changes made by the most recent controller operation. */
  delta: MetadataDelta;
  readonly #random = seededRandom(1);

  constructor({ config = {}, features = {} }: TestClusterOptions = {}) {
    this.config = { ...defaults, ...config };
    const builder = new ImageBuilder(emptyImage('cluster'));
    for (const [name, level] of [...newClusterFeatures(), ...Object.entries(features)]) builder.setFeature(name, level);
    ({ image: this.state, delta: this.delta } = builder.build({ offset: 0, epoch: 1, controllerId: 1 }));
  }

  apply<T>({ records, response }: { readonly records: readonly MetadataRecord[]; readonly response: T }): T {
    const builder = new ImageBuilder(this.state);
    for (const record of records) builder.replay(record);
    const { epoch, controllerId, offset } = this.state;
    const built = builder.build({ offset: offset + records.length, epoch, controllerId });
    this.state = built.image;
    this.delta = built.delta;
    return response;
  }

  /** Registers a broker. Its broker epoch is its ID plus 100. */
  register(brokerId: number, more: Partial<BrokerRegistrationRequest> = {}): void {
    const request: BrokerRegistrationRequest = {
      brokerId,
      clusterId: 'cluster',
      incarnationId: uuid('I', brokerId),
      endpoints: [],
      rack: null,
      directories: [uuid('D', brokerId)],
      features: supportedFeatures,
      previousBrokerEpoch: -1,
      ...more,
    };
    this.apply(registerBroker(this.state, this.config, request, { brokerEpoch: 100 + brokerId, hasSession: false }));
  }

  heartbeat(
    brokerId: number,
    request: Partial<BrokerHeartbeatRequest> = {},
    situation: Partial<BrokerSituation> = {},
  ): ReturnType<typeof brokerHeartbeat> {
    const decision = brokerHeartbeat(
      this.state,
      this.config,
      {
        brokerId,
        brokerEpoch: 100 + brokerId,
        currentMetadataOffset: 0,
        wantFence: false,
        wantShutDown: false,
        offlineLogDirs: [],
        cordonedDirectories: null,
        ...request,
      },
      { registrationOffset: 0, shutdownOffset: undefined, lowestActiveOffset: Number.POSITIVE_INFINITY, ...situation },
    );
    this.apply(decision);
    return decision;
  }

  /** Registers brokers and unfences them. */
  start(...brokerIds: number[]): void {
    for (const id of brokerIds) this.register(id);
    this.unfence(...brokerIds);
  }

  unfence(...brokerIds: number[]): void {
    for (const id of brokerIds) this.heartbeat(id);
  }

  fence(...brokerIds: number[]): void {
    for (const id of brokerIds) this.apply({ records: fenceBroker(this.state, this.config, id), response: null });
  }

  createTopic(name: string, ...assignments: (readonly number[])[]): void {
    const [created] = this.apply(
      createTopics(
        this.state,
        { config: this.config, random: this.#random },
        {
          topics: [
            {
              name,
              numPartitions: -1,
              replicationFactor: -1,
              configs: [],
              assignments: assignments.map((brokerIds, partitionIndex) => ({ partitionIndex, brokerIds })),
            },
          ],
          validateOnly: false,
        },
      ),
    );
    if (created?.error != null) throw created.error;
  }

  partition(topic: string, partition = 0): PartitionRegistration {
    return this.state.topicsByName.get(topic)!.partitions.get(partition)!;
  }

  /** Proposes a new ISR on behalf of the partition leader, and returns the name of the resulting error code. */
  alterIsr(topic: string, partitionIndex: number, isr: readonly number[], leaderRecoveryState = 0): string {
    const { leader: brokerId, leaderEpoch, partitionEpoch } = this.partition(topic, partitionIndex);
    const newIsr = isr.map((id) => ({ brokerId: id, brokerEpoch: 100 + id }));
    const partitions = [{ partitionIndex, leaderEpoch, partitionEpoch, leaderRecoveryState, newIsr }];
    const topics = [{ topicId: this.state.topicsByName.get(topic)!.id, partitions }];
    const [response] = this.apply(
      alterPartitions(this.state, this.config, { brokerId, brokerEpoch: 100 + brokerId, topics }, () => true),
    );
    return response!.partitions[0]!.error;
  }

  /**
   * Starts a reassignment, or cancels one if `replicas` is null. Returns the controller's error for the partition, if
   * any.
   */
  reassign(topic: string, partitionIndex: number, replicas: readonly number[] | null): string | null {
    const topics = [{ name: topic, partitions: [{ partitionIndex, replicas }] }];
    const [response] = this.apply(
      alterReassignments(this.state, this.config, { topics, allowReplicationFactorChange: true }, () => true),
    );
    return response!.partitions[0]!.error?.error ?? null;
  }

  /** Runs a leader election for the given partitions, and returns the error for each one. */
  elect(electionType: number, topic: string, ...partitions: number[]): (string | null)[] {
    const [response] = this.apply(
      electLeaders(this.state, this.config, { electionType, topics: [{ topic, partitions }] }),
    );
    return response!.partitions.map(({ error }) => error?.error ?? null);
  }

  /**
   * Sets a config on the topic or broker given by `name`. An empty name selects the cluster-wide default for brokers.
   */
  alterConfig(name: string, key: string, value: string): void {
    const resourceType = name === '' || /^\d+$/.test(name) ? ConfigResourceType.BROKER : ConfigResourceType.TOPIC;
    const configs = [{ name: key, configOperation: AlterConfigOp.SET, value }];
    const [altered] = this.apply(
      incrementalAlterConfigs(this.state, this.config, [{ resourceType, resourceName: name, configs }], false),
    );
    if (altered?.error != null) throw altered.error;
  }
}
