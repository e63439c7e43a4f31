import { type ScramMechanism, saltPasswordAsync, scramMechanisms } from '../../protocol/sasl/scram.ts';
import { DESCRIBE_USER_SCRAM_CREDENTIALS } from '../../protocol/schema/50-describe-user-scram-credentials.ts';
import {
  ALTER_USER_SCRAM_CREDENTIALS,
  type alterUserScramCredentialsRequest,
} from '../../protocol/schema/51-alter-user-scram-credentials.ts';
import type { Encodable } from '../../protocol/schema/table.ts';
import type { Cluster } from '../client/cluster.ts';
import { throwIfFailed } from '../client/errors.ts';

const SALT_BYTES = 16;

export async function describeUsers(cluster: Cluster) {
  const response = await (await cluster.any()).send(DESCRIBE_USER_SCRAM_CREDENTIALS, { users: null });
  throwIfFailed(response, 'users');
  const names = new Map<number, string>(scramMechanisms.map(({ type, name }) => [type, name]));
  return response.results.map(({ user: name, credentialInfos }) => ({
    name,
    credentials: credentialInfos.map(({ mechanism, iterations }) => ({
      mechanism: names.get(mechanism) ?? String(mechanism),
      iterations,
    })),
  }));
}

/** Sets a user's password, creating the user if necessary. Only a salted hash is sent to the broker. */
export async function setPassword(
  cluster: Cluster,
  name: string,
  password: string,
  mechanism: ScramMechanism,
  iterations: number = mechanism.minIterations,
): Promise<void> {
  const salt = cluster.ports.random.bytes(SALT_BYTES);
  const saltedPassword = await saltPasswordAsync(mechanism, password, salt, iterations);
  const upsertion = { name, mechanism: mechanism.type, iterations, salt, saltedPassword };
  await alterUsers(cluster, { deletions: [], upsertions: [upsertion] });
}

/**
 * Removes a user's password for one SCRAM mechanism. Rejects with RESOURCE_NOT_FOUND if the user has no password for
 * that mechanism.
 */
export function removePassword(cluster: Cluster, name: string, { type }: ScramMechanism): Promise<void> {
  return alterUsers(cluster, { deletions: [{ name, mechanism: type }], upsertions: [] });
}

async function alterUsers(
  cluster: Cluster,
  changes: Encodable<typeof alterUserScramCredentialsRequest>,
): Promise<void> {
  const { results } = await (await cluster.any()).send(ALTER_USER_SCRAM_CREDENTIALS, changes);
  for (const result of results) throwIfFailed(result, `user ${result.user}`);
}
