import { EARLIEST_TIMESTAMP, LATEST_TIMESTAMP } from '../../protocol/constants.ts';
import type { TopicPartition } from '../../protocol/topic-partition.ts';
import type { ConsumedMessage } from '../client/consume/consumed-message.ts';
import type { Isolation } from '../client/consume/offsets.ts';
import type { ConsumedMessage as FetchedMessage } from '../client/messages.ts';
import type { EmbeddedLink } from './link.ts';
import { integerOf, isolationOf } from './read-options.ts';

/** The maximum time that each of the stream's fetch requests waits for new messages. */
const WAIT_MS = 5_000;

/**
 * An offset as a number, a bigint or a string of digits, or the current start or end of a partition.
 * @example const offset: StartOffset = 'latest';
 */
export type StartOffset = number | bigint | 'earliest' | 'latest' | (string & {});

/**
 * Options of `stream`.
 * @example broker.stream('orders', { offset: 'latest', signal: AbortSignal.timeout(1_000) });
 */
export interface StreamOptions {
  /** Default: all partitions. */
  readonly partition?: number;
  /** Default: `earliest`. */
  readonly offset?: StartOffset;
  /** Default: `read_committed`, as in kafkajs. */
  readonly isolation?: Isolation;
  /** Ends the stream. */
  readonly signal?: AbortSignal;
}

/**
 * A topic's messages as they arrive.
 * @example for await (const message of broker.stream('orders')) console.log(message.offset);
 */
export interface MessageStream<M = ConsumedMessage> extends AsyncIterableIterator<M> {
  /** Ends the stream, even while it is waiting for messages. */
  return(): Promise<IteratorResult<M>>;
}

type Convert<M> = (messages: readonly FetchedMessage[]) => Promise<M[]>;

/**
 * Yields a topic's messages as they arrive, in order within each partition, without a consumer group. Ends when
 * `return` is called, its signal is aborted, or `gone` is aborted because the broker's data is discarded.
 */
export function messageStream<M>(
  client: EmbeddedLink,
  topic: string,
  options: StreamOptions,
  gone: AbortSignal,
  convert: Convert<M>,
): MessageStream<M> {
  const stop = new AbortController();
  const signals = [stop.signal, gone, ...(options.signal === undefined ? [] : [options.signal])];
  const messages = read(client, topic, options, AbortSignal.any(signals), convert);
  return {
    next: () => messages.next(),
    return: () => {
      stop.abort();
      return messages.return(undefined);
    },
    [Symbol.asyncIterator]() {
      return this;
    },
  };
}

/** Yields the stream's messages. Ignores errors once the signal is aborted, since the abort causes them. */
async function* read<M>(
  client: EmbeddedLink,
  topic: string,
  { partition, offset = 'earliest', ...options }: StreamOptions,
  signal: AbortSignal,
  convert: Convert<M>,
): AsyncGenerator<M, undefined> {
  const isolation = isolationOf(options.isolation);
  try {
    const partitions =
      partition === undefined ? await partitionsOf(client, topic) : [integerOf('partition', partition)];
    const next = new Map<number, number>();
    for (const each of partitions) {
      next.set(each, await startOffset(client, { topic, partition: each }, offset, isolation));
    }
    while (!signal.aborted) {
      const positions = [...next].map(([each, position]) => ({ topic, partition: each, offset: position }));
      const fetched = await client.fetch({ partitions: positions, maxWaitMs: WAIT_MS, isolation, signal });
      for (const { partition: from, error, messages, nextOffset } of fetched) {
        if (error !== null) throw error;
        for (const message of await convert(messages)) {
          if (signal.aborted) return;
          yield message;
        }
        next.set(from, nextOffset);
      }
    }
  } catch (failure) {
    if (!signal.aborted) throw failure;
  }
}

async function partitionsOf(client: EmbeddedLink, topic: string): Promise<number[]> {
  const { partitions } = await client.topicMetadata(topic);
  return partitions.map(({ partitionIndex }) => partitionIndex).sort((a, b) => a - b);
}

export async function startOffset(
  client: EmbeddedLink,
  { topic, partition }: TopicPartition,
  offset: StartOffset,
  isolation: Isolation,
): Promise<number> {
  if (offset !== 'earliest' && offset !== 'latest') return integerOf('offset', offset, "'earliest', 'latest' or ");
  return client.listOffset(topic, partition, offset === 'latest' ? LATEST_TIMESTAMP : EARLIEST_TIMESTAMP, isolation);
}
