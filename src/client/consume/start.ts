/** Resolves where a reader starts in a topic. */
import { KafkaError } from '../../../protocol/errors.ts';
import { partitionName } from '../../../protocol/topic-partition.ts';
import type { Cluster, TopicMetadata } from '../cluster.ts';
import { type OffsetSpec, resolveOffsets } from './offset-spec.ts';
import type { Isolation } from './offsets.ts';

type Offsets = ReadonlyMap<number, number>;

export type Start =
  | OffsetSpec
  /** Unlike `offset`, this is not clamped, so the first read fails if it is out of range. */
  | { readonly kind: 'exact'; readonly offset: number }
  /** The position of an earlier reader. Partitions that it lacks were added since, and start at the beginning. */
  | { readonly kind: 'resume'; readonly offsets: Offsets }
  /** A group's offsets. `otherwise` applies where one is missing or out of range. */
  | { readonly kind: 'committed'; readonly offsets: Offsets; readonly otherwise: Start };

export interface StartOptions {
  /** Default: all partitions, including any that are added later. */
  readonly partitions?: readonly number[] | undefined;
  /** The ID of the topic that the offsets refer to, or a prefix of it. */
  readonly topicId?: string | undefined;
  /** Default: false. */
  readonly allowAutoTopicCreation?: boolean;
}

export interface TopicPosition {
  readonly topic: string;
  readonly topicId: string;
  /** The next offset of each partition. */
  readonly offsets: Offsets;
}

export class MissingPartitionError extends KafkaError {
  constructor(topic: string, partition: number, count: number) {
    super('UNKNOWN_TOPIC_OR_PARTITION', `${topic} has no partition ${partition}; its partition count is ${count}`);
  }
}

/** Rejects with UNKNOWN_TOPIC_OR_PARTITION if the topic or a partition does not exist. See also `refuseRecreated`. */
export async function resolveStart(
  cluster: Cluster,
  topic: string,
  start: Start,
  options: StartOptions & { readonly isolation: Isolation },
): Promise<TopicPosition> {
  const metadata = await cluster.topic(topic, options.allowAutoTopicCreation);
  refuseRecreated(metadata, options.topicId);

  const count = metadata.partitions.length;
  const partitions = [...new Set(options.partitions ?? partitionsOf(metadata))].sort((a, b) => a - b);
  const named = start.kind === 'resume' ? [...partitions, ...start.offsets.keys()] : partitions;
  const missing = named.find((partition) => partition < 0 || partition >= count);
  if (missing !== undefined) throw new MissingPartitionError(topic, missing, count);

  const offsets = await offsetsAt(cluster, topic, partitions, start, options.isolation);
  return { topic, topicId: metadata.topicId, offsets };
}

export async function offsetsAt(
  cluster: Cluster,
  topic: string,
  partitions: readonly number[],
  start: Start,
  isolation?: Isolation,
): Promise<Offsets> {
  const each = (offsetOf: (partition: number) => number | undefined): Offsets =>
    new Map(partitions.map((partition) => [partition, offsetOf(partition)!]));
  if (partitions.length === 0) return new Map();

  switch (start.kind) {
    case 'exact':
      return each(() => start.offset);
    case 'resume': {
      const added = partitions.filter((partition) => !start.offsets.has(partition));
      const earliest = await offsetsAt(cluster, topic, added, { kind: 'earliest' });
      return each((partition) => start.offsets.get(partition) ?? earliest.get(partition));
    }
    case 'committed': {
      const [fallback, earliest, latest] = await Promise.all([
        offsetsAt(cluster, topic, partitions, start.otherwise, isolation),
        offsetsAt(cluster, topic, partitions, { kind: 'earliest' }),
        offsetsAt(cluster, topic, partitions, { kind: 'latest' }),
      ]);
      return each((partition) => {
        const offset = start.offsets.get(partition) ?? -1;
        const isInRange = offset >= earliest.get(partition)! && offset <= latest.get(partition)!;
        return isInRange ? offset : fallback.get(partition);
      });
    }
    default: {
      const places = partitions.map((partition) => ({ topic, partition }));
      const found = await resolveOffsets(cluster, places, start, isolation);
      return each((partition) => found.get(partitionName({ topic, partition })));
    }
  }
}

/** Throws OFFSET_OUT_OF_RANGE if the topic has another ID, because offsets of the earlier topic would skip messages. */
export function refuseRecreated({ name, topicId }: TopicMetadata, expectedId = ''): void {
  if (topicId.startsWith(expectedId)) return;
  throw new KafkaError(
    'OFFSET_OUT_OF_RANGE',
    `the offsets belong to another topic named ${name}, which was deleted or is in another cluster; start from earliest or latest`,
  );
}

export function partitionsOf({ partitions }: TopicMetadata): number[] {
  return partitions.map(({ partitionIndex }) => partitionIndex);
}
