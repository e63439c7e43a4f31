/** The key that maps a share partition to its coordinator: `groupId:topicId:partition`. */
import type { SharePartitionKey } from './persister.ts';

/** Parses a coordinator key. The pattern allows for colons within the group ID. */
const KEY = /^(.*):([\w-]{22})(?:==)?:([+-]?\d{1,10})$/s;

export function coordinatorKey({ groupId, topicId, partition }: SharePartitionKey): string {
  return `${groupId}:${topicId}:${partition}`;
}

export function parseCoordinatorKey(text: string): SharePartitionKey | null {
  const [, groupId = '', topicId = '', digits] = KEY.exec(text) ?? [];
  const partition = Number(digits);
  return groupId.trim() === '' || (partition | 0) !== partition ? null : { groupId, topicId, partition };
}
