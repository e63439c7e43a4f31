/** Reads all messages of a view in offset order, one page at a time, for an export or a redrive (ADR 0261). */
import { idOf, type Message, type PageOf, type PageRequest, readLines, readMessages } from '../api/messages.ts';
import { ApiError, type Bytes, parseJson } from '../api/request.ts';
import { type RetryOptions, retrying } from '../api/retry.ts';
import { checkSameTopic, describeTopic, type Partition } from '../api/topics.ts';
import { count, counted } from '../format/numbers.ts';
import { withinTopic } from '../format/offsets.ts';

/** The default of `http.consume.max.records`. With small pages, the cost of each request would dominate. */
const PAGE = 10_000;
const SMALL_PAGE = 1000;

/** The part of a view that selects its messages. */
type Selection = Pick<PageRequest, 'search' | 'partition' | 'since' | 'until'> & {
  readonly offset?: number | undefined;
};

export interface Page<Item> {
  readonly messages: readonly Item[];
  /** How much of the offset range has been read. */
  readonly percent: number;
  /** Describes the offsets that were deleted before they could be read, if any. */
  readonly deleted: string | undefined;
}

interface Matches {
  readonly topicId: string;
  /** The partitions of the view, as they were when the end offsets were fixed. */
  readonly partitions: readonly Partition[];
  /** Retries transient failures, such as a leader change. */
  readonly read: (form: 'raw' | 'decoded', options: RetryOptions) => AsyncGenerator<Page<Message>>;
  /** Like a raw `read`, but returns each message as a line of JSON. */
  readonly readLines: (options: RetryOptions) => AsyncGenerator<Page<Bytes>>;
  /** Reports the messages so far that could not be decoded, if any. */
  readonly warning: () => string | undefined;
}

type FirstUndecoded = PageOf<unknown>['firstUndecoded'];

/** Reads a page in which the messages have some form. */
type Load<Item> = (request: PageRequest, signal: AbortSignal) => Promise<PageOf<Item>>;

/** Fixes the end offsets, so that no read includes later messages, such as dead letters that have failed again. */
export async function allMatches(topic: string, view: Selection): Promise<Matches> {
  const { search, since, until, offset = 0 } = view;
  const details = await describeTopic(topic);
  const partitions = details.partitions.filter(({ partition }) => partition === (view.partition ?? partition));
  const bounds = partitions.map(({ partition, earliest, lastStable }) => {
    if (earliest === null || lastStable === null) {
      throw new Error(`Partition ${partition} has no leader. Try again later, or select another partition.`);
    }
    return { partition, start: Math.max(earliest, offset), end: lastStable };
  });
  const ranges = bounds.filter(({ start, end }) => start < end);

  let undecoded = 0;
  let firstUndecoded: FirstUndecoded;

  async function* pages<Item>(load: Load<Item>, offsetOf: (item: Item) => number, options: RetryOptions) {
    let max = PAGE;
    for (const [done, { partition, start, end }] of ranges.entries()) {
      for (let next = start; next < end;) {
        // Without an offset, the broker looks up where the time range starts.
        const position = since !== undefined && next === start ? {} : { offset: next };
        const request = { ...position, partition, search, since, until, max };
        let messages: readonly Item[] = [];
        let deleted: string | undefined;
        try {
          // Checking afterwards proves that the page, or its failure, came from the same topic.
          const attempt = () =>
            readPage(load, request, end, options.signal).finally(() => checkSameTopic(topic, details.topicId));
          const page = await retrying(attempt, options);
          const isPastEnd = Number(page.next.offset) > end;
          messages = isPastEnd ? page.messages.filter((message) => offsetOf(message) < end) : page.messages;
          undecoded += page.undecoded ?? 0;
          firstUndecoded ??= page.firstUndecoded;
          next = page.more ? Math.min(end, Number(page.next.offset)) : end;
        } catch (failure) {
          if (max > SMALL_PAGE && failure instanceof ApiError && failure.status === 400) {
            // The broker may have a lower limit.
            max = SMALL_PAGE;
            continue;
          }
          const first = next;
          next = Math.min(end, await offsetAfterDeletion(failure, topic, partition, first));
          deleted = `offsets ${count(first)} to ${count(next - 1)} of partition ${partition}`;
        }

        const fraction = (next - start) / (end - start);
        yield { messages, deleted, percent: Math.floor((100 * (done + fraction)) / ranges.length) };
      }
    }
  }

  return {
    topicId: details.topicId,
    partitions,
    warning: () => undecodedNote(undecoded, firstUndecoded, search ? ', so the search results may be incomplete' : ''),
    read(form, options) {
      const load: Load<Message> = (request, signal) => readMessages(topic, { ...request, raw: form === 'raw' }, signal);
      return pages(load, (message) => message.offset, options);
    },
    readLines(options) {
      const load: Load<Bytes> = (request, signal) => readLines(topic, { ...request, raw: true }, signal);
      return pages(load, (line) => parseJson<Message>(line).offset, options);
    },
  };
}

export function undecodedNote(undecoded: number, first: FirstUndecoded, consequence = ''): string | undefined {
  if (undecoded === 0) return undefined;
  const reason = first === undefined ? '' : ` In record ${idOf(first)}, ${first.detail.replace(/\.$/, '')}.`;
  return `${counted(undecoded, 'record')} could not be decoded${consequence}.${reason}`;
}

/** Fails if the partition ends too early, because a new leader's high watermark can briefly lag behind the old one's. */
async function readPage<Item>(load: Load<Item>, request: PageRequest, end: number, signal: AbortSignal) {
  const page = await load(request, signal);
  const reached = Number(page.next.offset);
  if (!page.more && reached < end) {
    const sentence = `Partition ${request.partition} now ends at offset ${count(reached)} instead of ${count(end)}.`;
    throw new ApiError(503, 'OFFSET_NOT_AVAILABLE', sentence);
  }
  return page;
}

/** Returns the log start offset if a read failed because `offset` was deleted. Rethrows any other failure. */
async function offsetAfterDeletion(
  failure: unknown,
  topic: string,
  partition: number,
  offset: number,
): Promise<number> {
  if (failure instanceof ApiError && failure.error === 'OFFSET_OUT_OF_RANGE') {
    const { partitions } = await describeTopic(topic);
    const earliest = withinTopic(new Map([[partition, offset]]), partitions).get(partition)!;
    if (earliest > offset) {
      return earliest;
    }
  }
  throw failure;
}
