/** The key by which a share partition finds its coordinator: `groupId:topicId:partition`. */
import type { SharePartitionKey } from './persister.ts';

/** The group id may have colons of its own. */
const KEY = /^(.*):([\w-]{22})(?:==)?:([+-]?\d{1,10})$/s;

export function coordinatorKey({ groupId, topicId, partition }: SharePartitionKey): string {
  return `${groupId}:${topicId}:${partition}`;
}

/** Null if the text is no such key. */
export function parseCoordinatorKey(text: string): SharePartitionKey | null {
  const [, groupId = '', topicId = '', digits] = KEY.exec(text) ?? [];
  const partition = Number(digits);
  return groupId.trim() === '' || (partition | 0) !== partition ? null : { groupId, topicId, partition };
}
