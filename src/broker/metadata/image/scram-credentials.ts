/** SCRAM credentials (KIP-554) used to verify passwords, keyed by mechanism and user. */

import { KafkaError } from '../../../../protocol/errors.ts';
import { scramMechanisms } from '../../../../protocol/sasl/scram.ts';
import { abridged } from '../../../common/text/wording.ts';

export interface ScramCredential {
  readonly user: string;
  /** The `type` of an entry in `scramMechanisms`. */
  readonly mechanism: number;
  readonly salt: Buffer;
  readonly storedKey: Buffer;
  readonly serverKey: Buffer;
  readonly iterations: number;
}

export function scramKey(mechanism: number, user: string): string {
  return `${mechanism}:${user}`;
}

export interface DescribedScramUser {
  readonly user: string;
  /**
   * The error for this user, if any: RESOURCE_NOT_FOUND if the user has no credentials, or DUPLICATE_RESOURCE if the
   * user appears twice in the request.
   */
  readonly error: KafkaError | null;
  readonly credentials: readonly ScramCredential[];
}

/**
 * Builds the result of DescribeUserScramCredentials, like Kafka's `ScramImage.describe`. If `users` is empty, all users
 * are described.
 */
export function describeScramUsers(
  credentials: ReadonlyMap<string, ScramCredential>,
  users: readonly string[],
): DescribedScramUser[] {
  const asked = users.length === 0 ? new Set(Array.from(credentials.values(), ({ user }) => user)) : users;
  const times = new Map<string, number>();
  for (const user of asked) times.set(user, (times.get(user) ?? 0) + 1);
  return Array.from(times, ([user, count]) => {
    if (count > 1) {
      const message = `The request lists user '${abridged(user)}' more than once. List each user once.`;
      return { user, error: new KafkaError('DUPLICATE_RESOURCE', message), credentials: [] };
    }
    const found = scramMechanisms.flatMap(({ type }) => credentials.get(scramKey(type, user)) ?? []);
    if (found.length > 0) return { user, error: null, credentials: found };
    const message = `User '${abridged(user)}' has no SCRAM credentials.`;
    return { user, error: new KafkaError('RESOURCE_NOT_FOUND', message), credentials: [] };
  });
}
