/**
 * Formats a token that identifies a group member and its generation. HTTP clients send it with a transaction, so that
 * the transaction is fenced if the group has rebalanced (KIP-447).
 */
import { KafkaError } from '../../../../protocol/errors.ts';
import type { Committer } from '../../../client/groups/committed-offsets.ts';

export function formatMember({ generationId, memberId }: Committer): string {
  return `${generationId}:${memberId}`;
}

/** Parses a group member token. Throws INVALID_REQUEST if the token is malformed. */
export function parseMember(text: string): Committer {
  const match = /^(\d{1,9}):(.+)$/s.exec(text);
  if (match !== null) return { generationId: Number(match[1]), memberId: match[2]! };
  throw new KafkaError('INVALID_REQUEST', 'invalid member; use the value from the latest assigned frame');
}
