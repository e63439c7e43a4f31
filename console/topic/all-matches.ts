/** Reads all messages of a view in offset order, one page at a time, for an export or a redrive (ADR 0261). */
import { type Message, type Position, readMessages } from '../api/messages.ts';
import { describeTopic } from '../api/topics.ts';
import type { View } from './message-list.ts';

const PAGE = 1000;

interface Page {
  readonly messages: readonly Message[];
  /** How much of the offset range has been read. */
  readonly percent: number;
}

export type ReadMatches = (form: 'raw' | 'decoded', signal: AbortSignal) => AsyncGenerator<Page>;

/** Fixes the end offsets, so that no read includes later messages, such as dead letters that have failed again. */
export async function allMatches(topic: string, view: View): Promise<ReadMatches> {
  const { search, since, until, offset = 0 } = view;
  const ranges = (await describeTopic(topic)).partitions
    .filter(({ partition }) => partition === (view.partition ?? partition))
    .map(({ partition, earliest, latest }) => {
      if (earliest !== null && latest !== null) return { partition, earliest, latest };
      throw new Error(`Partition ${partition} has no leader. Try again later, or select another partition.`);
    })
    .filter(({ earliest, latest }) => earliest < latest);
  return async function* (form, signal) {
    for (const [done, { partition, earliest, latest }] of ranges.entries()) {
      let next: Position = since === undefined ? { offset: offset > earliest ? offset : 'earliest' } : { since };
      for (let fraction = 0; fraction < 1; ) {
        const request = { ...next, partition, search, until, max: PAGE, raw: form === 'raw' };
        const page = await readMessages(topic, request, signal);
        next = page.next;
        fraction = page.more ? Math.min(1, (Number(next.offset) - earliest) / (latest - earliest)) : 1;
        const messages = page.messages.filter((message) => message.offset < latest);
        yield { messages, percent: Math.floor((100 * (done + fraction)) / ranges.length) };
      }
    }
  };
}
