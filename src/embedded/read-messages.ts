/** Reads the messages that exist now, for `consume` and `records`. */
import type { Isolation } from '../client/consume/offsets.ts';
import type { PartitionReader } from '../client/consume/partition-reader.ts';
import type { Start } from '../client/consume/start.ts';
import type { ConsumedMessage } from '../client/messages.ts';
import type { Clock } from '../common/platform/clock.ts';
import type { EmbeddedLink } from './link.ts';

const DEFAULT_MAX_MESSAGES = 500;

export interface ReadFrom {
  readonly partition?: number;
  readonly offset?: Start;
  readonly isolation?: Isolation;
}

export async function readPartition(
  link: EmbeddedLink,
  clock: Clock,
  topic: string,
  options: ReadFrom & { readonly maxMessages?: number; readonly maxWaitMs?: number },
): Promise<ConsumedMessage[]> {
  const { partition = 0, offset = { kind: 'earliest' }, isolation = 'read_committed' } = options;
  const { maxMessages = DEFAULT_MAX_MESSAGES, maxWaitMs = 0 } = options;
  const deadlineMs = clock.monotonic() + maxWaitMs;
  const reader = link.reader({ isolation, clock });
  await reader.assignAt({ topic, partition }, offset);
  return readToEnd(reader, maxMessages, deadlineMs - clock.monotonic());
}

export async function readTopic(link: EmbeddedLink, topic: string): Promise<ConsumedMessage[]> {
  const { topics } = await link.metadata([topic]);
  if (topics.every(({ partitions }) => partitions.length === 0)) return [];
  const reader = link.reader({ isolation: 'read_committed' });
  await reader.open(topic, { kind: 'earliest' });
  return (await readToEnd(reader)).sort((a, b) => a.partition - b.partition);
}

/** @param maxWaitMs how long to wait for the first message */
async function readToEnd(reader: PartitionReader, maxMessages = Infinity, maxWaitMs = 0): Promise<ConsumedMessage[]> {
  const found: ConsumedMessage[] = [];
  while (found.length < maxMessages) {
    const page = await reader.read({
      maxMessages: maxMessages - found.length,
      maxWaitMs: found.length > 0 ? 0 : maxWaitMs,
    });
    for (const message of page) found.push(message);
    if (page.length === 0 || reader.isAtEnd) break;
  }
  return found;
}
