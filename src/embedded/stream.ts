import type { ConsumedMessage } from '../client/consume/consumed-message.ts';
import type { Isolation } from '../client/consume/offsets.ts';
import type { ConsumedMessage as FetchedMessage } from '../client/messages.ts';
import type { EmbeddedLink } from './link.ts';
import type { ReadFrom } from './read-messages.ts';

/** How long each fetch waits for new messages, which limits how late an added partition is noticed. */
const WAIT_MS = 1_000;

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
  /** Default: all partitions, including any that are added later. */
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
  options: ReadFrom & Pick<StreamOptions, 'signal'>,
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
  { partition, offset = { kind: 'earliest' }, isolation = 'read_committed' }: ReadFrom,
  signal: AbortSignal,
  convert: Convert<M>,
): AsyncGenerator<M, undefined> {
  const reader = client.reader({ isolation });
  const partitions = partition === undefined ? undefined : [partition];
  try {
    await reader.open(topic, offset, { partitions, allowAutoTopicCreation: partition === undefined });
    while (!signal.aborted) {
      for (const message of await convert(await reader.read({ maxWaitMs: WAIT_MS, signal }))) {
        if (signal.aborted) return;
        yield message;
      }
    }
  } catch (failure) {
    if (!signal.aborted) throw failure;
  }
}
