/** Computes the metadata for a recovered cluster, which consists of only the surviving nodes (ADR 0100). */
import { ConfigResourceType, LeaderRecoveryState, NO_LEADER } from '../../../../protocol/constants.ts';
import { isElrEnabled } from '../control/topic-configs.ts';
import { DirectoryId, type MetadataImage, makeImage, type PartitionRegistration } from '../image/image.ts';

/**
 * The lost nodes may have kept running after the survivors were cut off from them. The recovered cluster advances its
 * epochs, offsets and producer IDs by these amounts, to avoid reusing values that clients, partition logs and remote
 * segments may still refer to.
 */
const EPOCH_GAP = 10_000;
const OFFSET_GAP = 1_000_000_000;
const PRODUCER_ID_GAP = 10_000_000;

export interface PartitionOutcome {
  readonly topic: string;
  readonly partition: number;
  /**
   * - `in-sync`: a survivor was in the ISR or the ELR.
   * - `behind`: only out-of-sync replicas survived.
   * - `empty`: no replica survived, and the partition restarts at offset 0.
   * - `offline`: no replica of a tiered partition survived. An empty leader could delete its remote segments.
   */
  readonly state: 'in-sync' | 'behind' | 'empty' | 'offline';
  readonly replicasBefore: readonly number[];
  readonly replicas: readonly number[];
}

export interface Survivors {
  readonly ids: readonly number[];
  /** The IDs of the surviving nodes on this machine. */
  readonly localIds: readonly number[];
  hasLog(nodeId: number, topic: string, partition: number): boolean;
}

/**
 * Computes the recovered cluster's metadata image and the outcome for each partition. If the cluster has topics, at
 * least one surviving node must be a registered broker.
 */
export function recoveredImage(
  before: MetadataImage,
  survivors: Survivors,
): { image: MetadataImage; partitions: PartitionOutcome[] } {
  const survives = ([id]: readonly [number, unknown]): boolean => survivors.ids.includes(id);
  const brokers = [...before.brokers].filter(survives);
  const localBrokers = brokers.filter(([id]) => survivors.localIds.includes(id));
  const hosts = localBrokers.length > 0 ? localBrokers : brokers;
  const outcomes: PartitionOutcome[] = [];
  let placed = 0;

  function recover(topic: string, old: PartitionRegistration): PartitionRegistration {
    const { partition } = old;
    const holders = old.replicas.filter((id) => survivors.ids.includes(id) && survivors.hasLog(id, topic, partition));
    const inSync = holders.filter((id) => old.isr.includes(id) || old.elr.includes(id));
    const isTiered =
      before.configs(ConfigResourceType.TOPIC, topic).get('remote.storage.enable')?.toLowerCase() === 'true';

    let state: PartitionOutcome['state'] = inSync.length > 0 ? 'in-sync' : 'behind';
    let replicas: readonly number[] = holders;
    if (holders.length === 0) {
      state = isTiered ? 'offline' : 'empty';
      replicas = isTiered ? old.replicas : [hosts[placed++ % hosts.length]![0]];
    }
    outcomes.push({ topic, partition, state, replicasBefore: old.replicas, replicas });

    // Give the partition the state it would have after all brokers had shut down, so that the controller elects a
    // leader by its usual rules.
    const lastLeader = inSync[0] ?? replicas[0]!;
    // A broker never recreates a missing log if it was the partition's only replica, and the recovery command cannot
    // create a log on another machine.
    const isCreatedElsewhere = state === 'empty' && localBrokers.length === 0;
    const candidates = isElrEnabled(before)
      ? { isr: [], elr: inSync, lastKnownElr: [isCreatedElsewhere ? old.replicas[0]! : lastLeader] }
      : { isr: inSync.length > 0 ? inSync : [lastLeader], elr: [], lastKnownElr: [] };

    const directoryOf = (id: number): string =>
      (state === 'empty' ? undefined : old.directories[old.replicas.indexOf(id)]) ?? DirectoryId.UNASSIGNED;
    return {
      partition,
      replicas,
      ...candidates,
      directories: replicas.map(directoryOf),
      addingReplicas: [],
      removingReplicas: [],
      formerReplicas: [...old.formerReplicas, ...old.replicas].filter((id) => !replicas.includes(id)),
      lossEpoch: state === 'in-sync' ? old.lossEpoch : old.leaderEpoch + EPOCH_GAP,
      leader: NO_LEADER,
      leaderEpoch: old.leaderEpoch + EPOCH_GAP,
      partitionEpoch: old.partitionEpoch + EPOCH_GAP,
      leaderRecoveryState: LeaderRecoveryState.RECOVERED,
    };
  }

  const topics = [...before.topicsById.values()].map((topic) => ({
    ...topic,
    partitions: new Map([...topic.partitions].map(([index, old]) => [index, recover(topic.name, old)])),
  }));
  const image = makeImage({
    ...before,
    offset: before.offset + OFFSET_GAP,
    epoch: before.epoch + EPOCH_GAP,
    nextProducerId: before.nextProducerId + PRODUCER_ID_GAP,
    brokers: new Map(brokers.map(([id, broker]) => [id, { ...broker, fenced: true }])),
    controllers: new Map([...before.controllers].filter(survives)),
    topicsById: new Map(topics.map((topic) => [topic.id, topic])),
    topicsByName: new Map(topics.map((topic) => [topic.name, topic])),
  });
  return { image, partitions: outcomes };
}
