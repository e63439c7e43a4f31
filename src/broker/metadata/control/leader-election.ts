/**
 * ElectLeaders (KIP-460). A preferred election elects the first replica; an unclean election elects any replica of a
 * leaderless partition. The controller also runs both types periodically.
 */

import { ElectionType, NO_LEADER } from '../../../../protocol/constants.ts';
import { KafkaError } from '../../../../protocol/errors.ts';
import { partitionName } from '../../../../protocol/topic-partition.ts';
import type { ControllerConfig } from '../controller-config.ts';
import type { MetadataImage, PartitionRegistration, TopicImage } from '../image/image.ts';
import type { MetadataRecord } from '../image/records.ts';
import {
  checkUserRecords,
  type Decision,
  NON_ATOMIC,
  RecordWriter,
  type UncleanLeaderChoice,
  USER_NON_ATOMIC,
} from './decision.ts';
import { partitionsWhere, partitionsWithoutLeader, type TopicPartitionRegistration } from './leader-and-isr.ts';
import { partitionChange } from './partition-change.ts';
import { partitionSituation, requestedPartition } from './partition-situation.ts';
import { uncleanElectionEnabled } from './topic-configs.ts';

/** The maximum number of leader elections in one periodic round. It matches Kafka's `MAX_ELECTIONS_PER_IMBALANCE`. */
const MAX_ELECTIONS_PER_ROUND = 1000;

export interface LeaderElection {
  /** Kafka's election type code: 0 for preferred, 1 for unclean. */
  readonly electionType: number;
  /** The partitions to hold elections for, or null for all partitions. */
  readonly topics: readonly { readonly topic: string; readonly partitions: readonly number[] }[] | null;
}

export interface TopicElection {
  readonly topic: string;
  readonly partitions: readonly { readonly partition: number; readonly error: KafkaError | null }[];
}

/**
 * Runs the requested leader elections. If the request covers all partitions, the result omits those that need no
 * election. Throws INVALID_REQUEST for an unknown election type.
 */
export function electLeaders(
  state: MetadataImage,
  config: ControllerConfig,
  { electionType, topics }: LeaderElection,
  choose?: UncleanLeaderChoice,
): Decision<TopicElection[]> {
  if (electionType !== ElectionType.PREFERRED && electionType !== ElectionType.UNCLEAN) {
    throw new KafkaError(
      'INVALID_REQUEST',
      `${electionType} is not an election type. Use 0 (preferred) or 1 (unclean).`,
    );
  }

  const records: MetadataRecord[] = [];
  const wanted =
    topics ??
    Array.from(state.topicsByName.values(), ({ name, partitions }) => ({
      topic: name,
      partitions: [...partitions.keys()],
    }));

  const response = wanted.map(({ topic, partitions }) => ({
    topic,
    partitions: partitions
      .map((partition) => {
        const elected = elect(state, config, electionType, topic, partition, choose);
        if (elected instanceof KafkaError) return { partition, error: elected };
        records.push(elected);
        checkUserRecords(records);
        return { partition, error: null };
      })
      .filter(({ error }) => topics !== null || error?.error !== 'ELECTION_NOT_NEEDED'),
  }));

  return { records, response, writing: USER_NON_ATOMIC };
}

/**
 * Moves leadership back to preferred replicas, except on `unreachable` brokers. Returns true if the per-round election
 * limit was reached.
 */
export function electPreferredLeaders(
  state: MetadataImage,
  config: ControllerConfig,
  unreachable: ReadonlySet<number> = new Set(),
): Decision<boolean> {
  const led = partitionsWhere(
    state,
    ({ leader, replicas }) => leader !== replicas[0] && !unreachable.has(replicas[0]!),
  );
  return electionRound(state, config, ElectionType.PREFERRED, led);
}

/**
 * Runs unclean leader elections for the topics that allow them. Returns true if the per-round election limit was
 * reached.
 */
export function electUncleanLeaders(state: MetadataImage, config: ControllerConfig): Decision<boolean> {
  return electionRound(state, config, ElectionType.UNCLEAN, leaderlessAndUnclean(state, config));
}

function* leaderlessAndUnclean(state: MetadataImage, config: ControllerConfig): Generator<TopicPartitionRegistration> {
  for (const found of partitionsWithoutLeader(state)) {
    if (uncleanElectionEnabled(state, config, found[0].name)) yield found;
  }
}

function electionRound(
  state: MetadataImage,
  config: ControllerConfig,
  electionType: number,
  partitions: Iterable<TopicPartitionRegistration>,
): Decision<boolean> {
  const records: MetadataRecord[] = [];
  for (const [topic, partition] of partitions) {
    const elected = changeOfLeader(state, config, electionType, topic, partition);
    if (elected !== undefined) records.push(elected);
    if (records.length === MAX_ELECTIONS_PER_ROUND) return { records, response: true, writing: NON_ATOMIC };
  }
  return { records, response: false, writing: NON_ATOMIC };
}

function elect(
  state: MetadataImage,
  config: ControllerConfig,
  electionType: number,
  topicName: string,
  partitionIndex: number,
  choose: UncleanLeaderChoice | undefined,
): MetadataRecord | KafkaError {
  const found = requestedPartition(state, topicName, partitionIndex);
  if (found instanceof KafkaError) return found;
  const { topic, partition } = found;
  const where = partitionName({ topic: topicName, partition: partitionIndex });
  const isPreferred = electionType === ElectionType.PREFERRED;
  if (isPreferred ? partition.leader === partition.replicas[0] : partition.leader !== NO_LEADER) {
    return new KafkaError('ELECTION_NOT_NEEDED', `Broker ${partition.leader} already leads ${where}.`);
  }
  const uncleanLeader = isPreferred ? undefined : choose?.(state, topic.id, partition);
  const elected = changeOfLeader(state, config, electionType, topic, partition, uncleanLeader);
  if (elected !== undefined) return elected;
  return isPreferred
    ? new KafkaError(
        'PREFERRED_LEADER_NOT_AVAILABLE',
        `Broker ${partition.replicas[0]}, the preferred replica of ${where}, is offline or out of sync. ` +
          'Retry when it is in the ISR.',
      )
    : new KafkaError(
        'ELIGIBLE_LEADERS_NOT_AVAILABLE',
        `No replica of ${where} can become its leader. Start one of the brokers ${partition.replicas.join(', ')}.`,
      );
}

function changeOfLeader(
  state: MetadataImage,
  config: ControllerConfig,
  electionType: number,
  topic: TopicImage,
  partition: PartitionRegistration,
  uncleanLeader?: number,
): MetadataRecord | undefined {
  const change = partitionChange({
    ...partitionSituation(state, config, topic, partition),
    election: electionType === ElectionType.PREFERRED ? 'preferred' : 'unclean',
    uncleanLeader,
  });
  return change === undefined ? undefined : new RecordWriter(state).write('PartitionChangeRecord', change);
}
