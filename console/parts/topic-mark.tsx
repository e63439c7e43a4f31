import { listUnhealthyTopics, type Topic, type UnhealthyTopics } from '../api/topics.ts';
import { useLoaded } from '../app/use-loaded.ts';
import { counted } from '../format/numbers.ts';

const REFRESH_MS = 3000;

/**
 * Loads the unhealthy topics, so that lists that know only topic names can still show a health badge for each topic.
 */
export function useUnhealthyTopics(): UnhealthyTopics | undefined {
  return useLoaded('sick topics', listUnhealthyTopics, REFRESH_MS).data;
}

interface TopicMarkProps {
  readonly topic: Pick<Topic, 'offline' | 'underReplicated'> | undefined;
  /** Whether the partition has a leader. Set only when the badge appears in a list of partitions. */
  readonly isLed?: boolean;
}

/** A badge shown next to a topic that has offline or under-replicated partitions. */
export function TopicMark({ topic, isLed }: TopicMarkProps) {
  const { offline = 0, underReplicated = 0 } = topic ?? {};
  if (offline > 0 && isLed !== true) {
    const text = isLed === false ? 'no leader' : `${counted(offline, 'partition')} without a leader`;
    return <span className="badge mark problem">{text}</span>;
  }
  return underReplicated > 0 ? <span className="badge mark warning">under-replicated</span> : null;
}
