/**
 * Computes the hash of a group's subscribed topics, which is stored in the group's records (KIP-1101). If the hash
 * changes, partitions were added or replicas moved to other racks, so the group needs a new assignment.
 */
import { nativeOr } from '../../../../protocol/records/package-require.ts';
import type { BrokerRegistration, PartitionRegistration, TopicImage } from '../../metadata/image/image.ts';
import { xxh3 } from './xxh3.ts';

const MAGIC = 0;

interface Topic extends Pick<TopicImage, 'id' | 'name'> {
  readonly partitions: ReadonlyMap<number, Pick<PartitionRegistration, 'replicas'>>;
}

/** Computes the hash of one topic in the same way as Kafka's `Utils.computeTopicHash`. */
export function topicHash(
  { id, name, partitions }: Topic,
  brokers: ReadonlyMap<number, Pick<BrokerRegistration, 'rack'>>,
): bigint {
  const parts: Buffer[] = [Buffer.of(MAGIC), uuid(id), text(name), int32(partitions.size)];
  for (let partition = 0; partition < partitions.size; partition++) {
    parts.push(int32(partition));
    const racks = partitions.get(partition)!.replicas.flatMap((broker) => brokers.get(broker)?.rack ?? []);
    for (const rack of racks.sort()) parts.push(int32(rack.length), text(rack));
  }
  return hashOf(Buffer.concat(parts));
}

/** Combines topic hashes in the same way as Kafka's `Utils.computeGroupHash`. `topicHashes` is keyed by topic name. */
export function groupHash(topicHashes: ReadonlyMap<string, bigint>): bigint {
  if (topicHashes.size === 0) return 0n;
  const bytes = Buffer.alloc(topicHashes.size * 8);
  const names = [...topicHashes.keys()].sort();
  for (const [index, name] of names.entries()) bytes.writeBigInt64LE(topicHashes.get(name)!, index * 8);
  return hashOf(bytes);
}

let library: { readonly xxh3: { xxh64(bytes: Buffer): bigint } } | undefined;

function hashOf(bytes: Buffer): bigint {
  // The xxhash module is loaded lazily, because classic groups do not need it.
  library ??= nativeOr('@node-rs/xxhash', { xxh3: { xxh64: xxh3 } });
  return BigInt.asIntN(64, library.xxh3.xxh64(bytes));
}

/** Encodes a UUID as two little-endian 64-bit integers. */
const uuid = (id: string): Buffer => Buffer.from(id, 'base64url').swap64();

function int32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeInt32LE(value);
  return bytes;
}

/** Encodes a string as its UTF-16 code units followed by their count. */
const text = (value: string): Buffer => Buffer.concat([Buffer.from(value, 'utf16le'), int32(value.length)]);
