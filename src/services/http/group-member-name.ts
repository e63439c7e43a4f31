/**
 * The name of a group's member in one generation, as clients of HTTP send it back with a transaction (KIP-447). After a
 * rebalance the group refuses it.
 */
import { KafkaError } from '../../../protocol/errors.ts';
import type { Committer } from '../../client/groups/committed-offsets.ts';

export function formatMember({ generationId, memberId }: Committer): string {
  return `${generationId}:${memberId}`;
}

/** Throws INVALID_REQUEST. */
export function parseMember(text: string): Committer {
  const match = /^(\d{1,9}):(.+)$/s.exec(text);
  if (match !== null) return { generationId: Number(match[1]), memberId: match[2]! };
  throw new KafkaError('INVALID_REQUEST', 'member is that of the last frame with the type assigned');
}
