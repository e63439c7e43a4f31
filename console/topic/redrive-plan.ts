/** What a redrive would send, and how its copies can be placed in the target's partitions. */
import { getOrInsert } from '../../src/common/collections/get-or-insert.ts';
import { idOf, type Message, messageOrigins, originalTopicOf, PARTITIONERS, type Placement } from '../api/messages.ts';
import { count, counted } from '../format/numbers.ts';
import { allMatches } from './all-matches.ts';
import type { View } from './message-list.ts';
import { openTransactionNote } from './open-transactions.ts';

const BATCH_MESSAGES = 1000;

/** Reads all matches, counts them, finds where they came from, and keeps them until they are sent. */
export async function countMatches(topic: string, view: View, signal: AbortSignal, report: (status: string) => void) {
  const { read, partitions, topicId, warning } = await allMatches(topic, view);
  const origins = new Set<string>();
  const returning = new Map<string, Returning>();
  let highestPartition = 0;
  const ids: string[] = [];
  // Each has a list of messages as JSON. The browser can move blobs to disk, which it cannot do with objects.
  const batches: Blob[] = [];
  const onRetry = ({ message }: Error): void => report(`Retrying: ${message}`);
  for await (const { messages, percent } of read('raw', { signal, onRetry })) {
    for (let at = 0; at < messages.length; at += BATCH_MESSAGES) {
      batches.push(new Blob([JSON.stringify(messages.slice(at, at + BATCH_MESSAGES))]));
    }
    for (const origin of messages.map(originalTopicOf)) if (origin !== undefined) origins.add(origin);
    for (const message of messages) {
      highestPartition = Math.max(highestPartition, message.partition);
      ids.push(idOf(message));
      countOrigins(message, returning);
    }
    report(`Counting: ${counted(ids.length, 'record')}, ${percent}%`);
  }
  const total = ids.length;
  report(
    `${counted(total, 'record')} found. Copies have the same keys, values and headers, and the records also stay in ${topic}.`,
  );

  // Headers that name the source topic are left over from an earlier redrive.
  returning.delete(topic);
  const endNote = openTransactionNote('The redrive', partitions);
  return {
    batches,
    countedMs: Date.now(),
    topic,
    topicId,
    ids,
    total,
    origins: [...origins],
    returning,
    highestPartition,
    endNote,
    searchNote: warning(),
  };
}

/** The messages whose headers name a partition of one topic. */
interface Returning {
  messages: number;
  highestPartition: number;
}

function countOrigins(message: Message, byTopic: Map<string, Returning>): void {
  for (const [topic, [first]] of Map.groupBy(messageOrigins(message), (origin) => origin.topic)) {
    if (first?.partition !== undefined) {
      const returning = getOrInsert(byTopic, topic, () => ({ messages: 0, highestPartition: 0 }));
      returning.messages += 1;
      returning.highestPartition = Math.max(returning.highestPartition, first.partition);
    }
  }
}

export type CountedMatches = Awaited<ReturnType<typeof countMatches>>;

interface PlacementOption {
  readonly value: Placement;
  readonly label: string;
  readonly disabled?: boolean;
}

/** Lists the placements, best first. Those that need more partitions than the target has are disabled. */
export function placementsFor(
  matches: CountedMatches | undefined,
  target: string,
  numPartitions: number,
): PlacementOption[] {
  const { total = 0, highestPartition = 0 } = matches ?? {};
  const options: PlacementOption[] = [
    ...PARTITIONERS,
    { value: 'same', label: 'The same partition number', disabled: highestPartition >= numPartitions },
  ];

  const returning = matches?.returning.get(target);
  if (returning !== undefined) {
    const others = total - returning.messages;
    const label =
      others === 0
        ? 'The original partition, from the header'
        : `From the header; ${count(others)} without one as the Java client`;
    options.unshift({ value: 'original', label, disabled: returning.highestPartition >= numPartitions });
  }
  return options;
}
