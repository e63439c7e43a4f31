import type { KeySample } from '../evidence.ts';
import { nameOf, termsOf } from '../libraries.ts';
import { type Detection, type Detector, found, showRecord } from './detector.ts';

/**
 * Two producers send one key to different partitions. It is a warning if each follows a well-known hash function, as
 * Java and librdkafka do by default. Otherwise one of them may choose partitions on purpose.
 */
export const keySplit: Detector = ({ keys, partitionCount }) => {
  const current = keys.filter((sample) => sample.partitionCount === partitionCount(sample.topic));
  const byTopic = Map.groupBy(current, ({ topic }) => topic);
  return [...byTopic].flatMap(([topic, samples]) => ofTopic(topic, samples) ?? []);
};

type Producer = ReturnType<typeof combined>;

function ofTopic(topic: string, samples: readonly KeySample[]): Detection | undefined {
  // In a cluster, each leader has a part of a producer's sample.
  const byClient = Map.groupBy(samples, ({ client }) => JSON.stringify(client));
  const producers = Array.from(byClient.values(), combined).filter(({ isSpreading }) => !isSpreading);

  for (const usual of producers.filter(usesKnownHash)) {
    for (const other of producers) {
      if (other.partitioners.includes('murmur2')) continue;

      const keyHash = findSplitKey(usual, other);
      if (keyHash === undefined) continue;

      const status = usesKnownHash(other) ? 'warning' : 'note';
      return describe(topic, usual, other, keyHash, status);
    }
  }
  return undefined;
}

function usesKnownHash({ partitioners }: Producer): boolean {
  return partitioners.length > 0;
}

/** Returns the hash of a key that the two producers send to different partitions. */
function findSplitKey(usual: Producer, other: Producer): number | undefined {
  for (const [hash, { partition }] of other.keys) {
    const expected = usual.keys.get(hash);
    if (expected !== undefined && expected.partition !== partition) return hash;
  }
  return undefined;
}

function describe(
  topic: string,
  usual: Producer,
  other: Producer,
  keyHash: number,
  status: Detection['status'],
): Detection {
  const here = usual.keys.get(keyHash)!;
  const there = other.keys.get(keyHash)!;

  const text =
    `${nameOf(usual.client)} sends a key of ${topic} to partition ${here.partition}, ` +
    `and ${nameOf(other.client)} sends the same key to partition ${there.partition}. ` +
    'Records with that key can be consumed out of order.';
  const advice =
    'Use the same partitioner in all producers. ' +
    `To hash keys as Java and kafkajs do, ${termsOf(other.client).murmur2} in ${nameOf(other.client)}.`;
  const commands = [showRecord('See one of its records', { topic, partition: there.partition }, there.offset)];
  return found(other.client, { code: 'key-split', status, topic, text, advice, commands });
}

function combined(parts: readonly KeySample[]) {
  const keys = new Map<number, { readonly partition: number; readonly offset: number }>();
  let isSpreading = parts.some((part) => part.isSpreading);
  for (const [hash, partition, offset] of parts.flatMap((part) => part.keys)) {
    isSpreading ||= (keys.get(hash)?.partition ?? partition) !== partition;
    keys.set(hash, { partition, offset });
  }

  const { client, partitioners } = parts[0]!;
  const common = partitioners.filter((name) => parts.every((part) => part.partitioners.includes(name)));
  return { client, partitioners: common, isSpreading, keys };
}
