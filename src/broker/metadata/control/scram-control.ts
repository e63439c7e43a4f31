/** Implements AlterUserScramCredentials, with the same validation as Kafka's `ScramControlManager`. */
import { type ErrorName, KafkaError } from '../../../../protocol/errors.ts';
import { type ScramMechanism, scramMechanisms, serverKeysOf } from '../../../../protocol/sasl/scram.ts';
import type { AlteredScramUser, ScramAlterations, ScramDeletion, ScramUpsertion } from '../controller-requests.ts';
import { MetadataVersion } from '../features.ts';
import type { MetadataImage } from '../image/image.ts';
import type { MetadataRecord } from '../image/records.ts';
import { scramKey } from '../image/scram-credentials.ts';
import { ATOMIC, type Decision, RecordWriter } from './decision.ts';

const MAX_ITERATIONS = 16384;

export function alterScramCredentials(
  state: MetadataImage,
  { deletions, upsertions }: ScramAlterations,
): Decision<AlteredScramUser[]> {
  const writer = new RecordWriter(state);
  const isSupported = writer.metadataVersion >= MetadataVersion.SCRAM;

  /** The outcome for each user: either the metadata record to write or an error. */
  const outcomes = new Map<string, MetadataRecord | KafkaError>();
  const alter = (name: string, check: () => KafkaError | undefined, write: () => MetadataRecord): void => {
    const earlier = outcomes.get(name);
    if (earlier instanceof KafkaError) return;
    if (earlier !== undefined) {
      const message = 'A user credential cannot be altered twice in the same request';
      outcomes.set(name, new KafkaError('DUPLICATE_RESOURCE', message));
    } else if (!isSupported) {
      const message = 'The current metadata.version does not support SCRAM';
      outcomes.set(name, new KafkaError('UNSUPPORTED_VERSION', message));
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
      () => invalidUpsertion(upsertion),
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
  return refusal('RESOURCE_NOT_FOUND', 'Attempt to delete a user credential that does not exist');
}

function invalidUpsertion({ name, mechanism, iterations }: ScramUpsertion): KafkaError | undefined {
  const error = invalidUser(name, mechanism);
  if (error !== undefined) return error;
  if (iterations < mechanismOf(mechanism)!.minIterations) {
    return refusal('UNACCEPTABLE_CREDENTIAL', 'Too few iterations');
  }
  return iterations > MAX_ITERATIONS ? refusal('UNACCEPTABLE_CREDENTIAL', 'Too many iterations') : undefined;
}

function invalidUser(name: string, mechanism: number): KafkaError | undefined {
  if (name === '') return refusal('UNACCEPTABLE_CREDENTIAL', 'Username must not be empty');
  return mechanismOf(mechanism) === undefined
    ? refusal('UNSUPPORTED_SASL_MECHANISM', 'Unknown SCRAM mechanism')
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
