import { groupByTopic } from '../../../../protocol/topic-partition.ts';
import type { KeySample } from '../evidence.ts';
import { nameOf, termsOf } from '../libraries.ts';
import { type Detector, type Found, found, showRecord } from './detector.ts';

/**
 * Two producers send one key to different partitions. It is a warning if each follows a well-known hash function, as
 * Java and librdkafka do by default. Otherwise one of them may choose partitions on purpose.
 */
export const keySplit: Detector = ({ keys, partitionCount }) => {
  const current = keys.filter((sample) => sample.partitionCount === partitionCount(sample.topic));
  return groupByTopic(current.map((sample) => [sample.topic, sample] as const)).flatMap(([topic, samples]) => {
    // In a cluster, each leader has a part of a producer's sample.
    const producers = groupByTopic(samples.map((each) => [JSON.stringify(each.client), each] as const))
      .map(([, parts]) => combined(parts))
      .filter(({ isSpreading }) => !isSpreading);
    for (const usual of producers.filter(({ partitioners }) => partitioners.length > 0)) {
      for (const other of producers) {
        if (other.partitioners.includes('murmur2')) continue;
        const split = [...other.keys].find(([hash, at]) => (usual.keys.get(hash) ?? at).partition !== at.partition);
        if (split !== undefined) return describe(topic, usual, other, split[0]);
      }
    }
    return [];
  });
};

type Producer = ReturnType<typeof combined>;

function describe(topic: string, usual: Producer, other: Producer, keyHash: number): Found {
  const here = usual.keys.get(keyHash)!;
  const there = other.keys.get(keyHash)!;
  const status = other.partitioners.length > 0 ? 'warning' : 'note';
  const text = `${nameOf(usual.client)} sends a key of ${topic} to partition ${here.partition}, and ${nameOf(other.client)} sends the same key to partition ${there.partition}. Records with that key can be consumed out of order.`;
  const advice = `Use the same partitioner in all producers. To hash keys as Java and kafkajs do, ${termsOf(other.client).murmur2} in ${nameOf(other.client)}. See one of its records with: ${showRecord({ topic, partition: there.partition }, there.offset)}`;
  return found(other.client, { code: 'key-split', status, topic, text, advice });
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
