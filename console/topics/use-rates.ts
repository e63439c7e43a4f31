import { useRef } from 'react';
import type { Topic } from '../api/topics.ts';

interface Sample {
  readonly topics: readonly Topic[];
  readonly takenMs: number;
  readonly rates: ReadonlyMap<string, number>;
}

/**
 * Returns each topic's rate in messages per second, computed from the two most recent topic listings. The result is
 * empty until two listings have been received.
 */
export function useRates(topics: readonly Topic[] | undefined): ReadonlyMap<string, number> {
  const last = useRef<Sample>(undefined);
  const before = last.current;
  if (topics === undefined) return new Map();
  if (before?.topics === topics) return before.rates;
  const takenMs = performance.now();
  last.current = { topics, takenMs, rates: before === undefined ? new Map() : ratesSince(before, topics, takenMs) };
  return last.current.rates;
}

function ratesSince(
  { topics: old, takenMs: then }: Sample,
  topics: readonly Topic[],
  now: number,
): Map<string, number> {
  const written = new Map(old.map((topic) => [topic.name, topic.written]));
  return new Map(
    topics.flatMap((topic) => {
      const earlier = written.get(topic.name);
      // Skip a topic whose message count went down, which happens when the topic is deleted and recreated.
      if (typeof earlier !== 'number' || topic.written === null || topic.written < earlier) return [];
      return [[topic.name, (topic.written - earlier) / ((now - then) / 1000)]];
    }),
  );
}
