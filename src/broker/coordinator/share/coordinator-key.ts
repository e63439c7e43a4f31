/** The key that maps a share partition to its coordinator: `groupId:topicId:partition`. */
import { KafkaError } from '../../../../protocol/errors.ts';
import { MAX_REPEATED_ID_LENGTH } from '../../../../protocol/request-limits.ts';
import type { SharePartitionKey } from './persister.ts';

/** Parses a coordinator key. The pattern allows for colons within the group ID. */
const KEY = /^(.*):([\w-]{22})(?:==)?:([+-]?\d{1,10})$/s;

/**
 * Limits the ID, because the keys and records of every share partition repeat it.
 * @throws INVALID_REQUEST
 */
export function checkShareGroupId({ length }: string): void {
  if (length <= MAX_REPEATED_ID_LENGTH) return;
  const limit = `at most ${MAX_REPEATED_ID_LENGTH} characters`;
  throw new KafkaError('INVALID_REQUEST', `the ID of a share group or queue may have ${limit}, not ${length}`);
}

export function coordinatorKey({ groupId, topicId, partition }: SharePartitionKey): string {
  return `${groupId}:${topicId}:${partition}`;
}

export function parseCoordinatorKey(text: string): SharePartitionKey | null {
  const [, groupId = '', topicId = '', digits] = KEY.exec(text) ?? [];
  const partition = Number(digits);
  return groupId.trim() === '' || (partition | 0) !== partition ? null : { groupId, topicId, partition };
}
