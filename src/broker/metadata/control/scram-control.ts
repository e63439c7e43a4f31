/** Implements AlterUserScramCredentials, with the same validation as Kafka's `ScramControlManager`. */

import { type ErrorName, KafkaError } from '../../../../protocol/errors.ts';
import { type ScramMechanism, scramMechanisms, serverKeysOf } from '../../../../protocol/sasl/scram.ts';
import { abridged } from '../../../common/text/wording.ts';
import type { AlteredScramUser, ScramAlterations, ScramDeletion, ScramUpsertion } from '../controller-requests.ts';
import { MetadataVersion } from '../features.ts';
import type { MetadataImage } from '../image/image.ts';
import type { MetadataRecord } from '../image/records.ts';
import { scramKey } from '../image/scram-credentials.ts';
import { needsMetadataVersion } from '../releases.ts';
import { ATOMIC, type Decision, RecordWriter } from './decision.ts';

const MAX_ITERATIONS = 16384;
const MAX_SALT_BYTES = 1024;

/** @param isFormatting `kafka-storage format` accepts a salt and a salted password of any size */
export function alterScramCredentials(
  state: MetadataImage,
  { deletions, upsertions }: ScramAlterations,
  { isFormatting = false } = {},
): Decision<AlteredScramUser[]> {
  const writer = new RecordWriter(state);
  const isSupported = writer.metadataVersion >= MetadataVersion.SCRAM;

  /** The outcome for each user: either the metadata record to write or an error. */
  const outcomes = new Map<string, MetadataRecord | KafkaError>();
  const alter = (name: string, check: () => KafkaError | undefined, write: () => MetadataRecord): void => {
    const earlier = outcomes.get(name);
    if (earlier instanceof KafkaError) return;
    if (earlier !== undefined) {
      const message = `The request has more than one change for user '${abridged(name)}'. Send each in its own request.`;
      outcomes.set(name, new KafkaError('DUPLICATE_RESOURCE', message));
    } else if (!isSupported) {
      outcomes.set(name, needsMetadataVersion('Storing SCRAM credentials', MetadataVersion.SCRAM));
    } else outcomes.set(name, check() ?? write());
  };

  for (const deletion of deletions) {
    const { name, mechanism } = deletion;
    alter(
      name,
      () => invalidDeletion(state, deletion),
      () => writer.write('RemoveUserScramCredentialRecord', { name, mechanism }),
    );
  }

  for (const upsertion of upsertions) {
    alter(
      upsertion.name,
      () => invalidUpsertion(upsertion, isFormatting),
      () => credentialRecord(writer, upsertion),
    );
  }

  const records = [...outcomes.values()].flatMap((outcome) => (outcome instanceof KafkaError ? [] : outcome));
  const response = Array.from(outcomes, ([user, outcome]) => ({
    user,
    error: outcome instanceof KafkaError ? outcome : null,
  }));
  return { records, response, writing: ATOMIC };
}

function invalidDeletion(state: MetadataImage, { name, mechanism }: ScramDeletion): KafkaError | undefined {
  const error = invalidUser(name, mechanism);
  if (error !== undefined || state.scramCredentials.has(scramKey(mechanism, name))) return error;
  // Canonical's Kafka operator (the Juju charm) looks for the words after "Cannot" to ignore a repeated deletion.
  const problem = 'Cannot delete a user credential that does not exist';
  return refusal('RESOURCE_NOT_FOUND', `${problem}: '${abridged(name)}' has none for ${mechanismOf(mechanism)!.name}.`);
}

function invalidUpsertion(upsertion: ScramUpsertion, isFormatting: boolean): KafkaError | undefined {
  const { name, mechanism, iterations, salt, saltedPassword } = upsertion;
  const error = invalidUser(name, mechanism);
  if (error !== undefined) return error;

  const { minIterations, keyBytes } = mechanismOf(mechanism)!;
  const unacceptable = (fault: string): KafkaError =>
    refusal('UNACCEPTABLE_CREDENTIAL', `The credential of '${abridged(name)}' has ${fault}.`);
  if (iterations < minIterations || iterations > MAX_ITERATIONS) {
    return unacceptable(`${iterations} iterations. Use ${minIterations} to ${MAX_ITERATIONS}`);
  }
  if (isFormatting) return undefined;
  if (salt.length > MAX_SALT_BYTES) {
    return unacceptable(`a salt of ${salt.length} bytes. Use at most ${MAX_SALT_BYTES}`);
  }
  if (saltedPassword.length !== keyBytes) {
    return unacceptable(`a salted password of ${saltedPassword.length} bytes, where its mechanism gives ${keyBytes}`);
  }
  return undefined;
}

function invalidUser(name: string, mechanism: number): KafkaError | undefined {
  if (name === '') return refusal('UNACCEPTABLE_CREDENTIAL', 'The SCRAM credential has no user name. Give it one.');
  return mechanismOf(mechanism) === undefined
    ? refusal(
        'UNSUPPORTED_SASL_MECHANISM',
        `${mechanism} is not a SCRAM mechanism. Use 1 (SCRAM-SHA-256) or 2 (SCRAM-SHA-512).`,
      )
    : undefined;
}

/** The salted password is not stored, only the keys that RFC 5802 derives from it. */
function credentialRecord(
  writer: RecordWriter,
  { name, mechanism, iterations, salt, saltedPassword }: ScramUpsertion,
): MetadataRecord {
  const keys = serverKeysOf(mechanismOf(mechanism)!, saltedPassword);
  return writer.write('UserScramCredentialRecord', { name, mechanism, salt, ...keys, iterations });
}

function mechanismOf(type: number): ScramMechanism | undefined {
  return scramMechanisms.find((mechanism) => mechanism.type === type);
}

function refusal(error: ErrorName, message: string): KafkaError {
  return new KafkaError(error, message);
}
