/** The message view options, stored in the URL so that every view is linkable. */
import { useMemo } from 'react';
import { adjust, usePlace } from '../app/navigation.ts';
import type { View } from './message-list.ts';

export type From = 'newest' | 'oldest' | 'offset' | 'time';

export interface Choice {
  readonly from: From;
  readonly partition: string;
  readonly offset: string;
  /** The time range is stored as ISO dates, so that a URL refers to the same range in every time zone. */
  readonly time: string;
  readonly until: string;
  readonly search: string;
  /** `true` if the user has turned Live on, and otherwise empty. */
  readonly live: string;
}

const FROM: readonly string[] = ['newest', 'oldest', 'offset', 'time'];

export function useChoice(): [Choice, (change: Partial<Choice>) => void] {
  const { query } = usePlace();
  const from = query.get('from') ?? '';
  const choice: Choice = {
    from: FROM.includes(from) ? (from as From) : 'newest',
    partition: query.get('partition') ?? '',
    offset: query.get('offset') ?? '',
    time: query.get('time') ?? '',
    until: query.get('until') ?? '',
    search: query.get('search') ?? '',
    live: query.get('live') ?? '',
  };
  return [choice, adjust];
}

/** Converts the user's toolbar selections to a `View`. The result is the same object until a selection changes. */
export function useView({ from, partition, offset, time, until, search }: Choice): View {
  return useMemo(() => {
    return {
      order: from === 'newest' ? 'newest' : 'oldest',
      partition: partition === '' ? undefined : Number(partition),
      offset: from === 'offset' ? Number(offset) : undefined,
      since: from === 'time' ? isoOf(time) : undefined,
      until: from === 'time' ? isoOf(until) : undefined,
      search,
    };
  }, [from, partition, offset, time, until, search]);
}

/** Converts a date string to ISO format. Returns undefined if the string is not a valid date. */
export function isoOf(time: string): string | undefined {
  const date = new Date(time);
  return Number.isNaN(date.getTime()) ? undefined : date.toISOString();
}
