import { isUtf8 } from 'node:buffer';
import { digestKey } from '../../common/collections/safe-keys.ts';
import { abridged } from '../../common/text/wording.ts';
import type { Cluster } from '../cluster.ts';
import { peek } from '../consume/peek.ts';
import type { HotKey } from './group-notes.ts';
import { FALLING_BEHIND, outlookOf } from './outlook.ts';
import type { PartitionProgress } from './progress.ts';

const SAMPLE_OFFSETS = 500;
const SAMPLE_BYTES = 1024 * 1024;
/** Fewer records can have the same key by chance. */
const MIN_SAMPLE = 20;
const MAX_KEY_CHARACTERS = 200;

/**
 * Looks for a key that has most of the recent records in the partition that is furthest behind and not catching up.
 * Resolves with null if there is none, or if the user may not read the topic.
 */
export async function hotKeyOf(cluster: Cluster, partitions: readonly PartitionProgress[]): Promise<HotKey | null> {
  const isBehind = (each: PartitionProgress): boolean =>
    [FALLING_BEHIND, 'not catching up'].includes(outlookOf(each) ?? '');
  // In a topic with one partition, other keys would not spread the load.
  const hasSiblings = (each: PartitionProgress): boolean =>
    each.partition > 0 || partitions.some((other) => other !== each && other.topic === each.topic);
  const [worst] = partitions.filter((each) => isBehind(each) && hasSiblings(each)).sort((a, b) => b.lag! - a.lag!);
  if (worst === undefined || worst.end === null) return null;

  const { topic, partition } = worst;
  const offset = worst.end - Math.min(worst.lag!, SAMPLE_OFFSETS);
  const fetched = await peek(
    cluster,
    { topic, partition, offset },
    { maxMessages: SAMPLE_OFFSETS, maxBytes: SAMPLE_BYTES },
  );
  const sampled = fetched?.messages.length ?? 0;
  const keys = fetched?.messages.flatMap(({ key }) => (key === null ? [] : [key])) ?? [];

  const byKey = Map.groupBy(keys, (key) => digestKey(key.toString('latin1')));
  const hottest = byKey.values().find(({ length }) => length > sampled / 2);
  if (hottest === undefined || sampled < MIN_SAMPLE) return null;
  return { topic, partition, ...shown(hottest[0]!), records: hottest.length, sampled };
}

function shown(key: Buffer): Pick<HotKey, 'key' | 'encoding'> {
  const isText = isUtf8(key) && !/\p{Cc}/u.test(key.toString());
  const text = key.toString(isText ? 'utf8' : 'hex');
  return { key: abridged(text, MAX_KEY_CHARACTERS), encoding: isText ? 'text' : 'hex' };
}
