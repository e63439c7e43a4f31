/**
 * Types shared by controller operations. Each operation returns a `Decision`, which consists of the metadata records to
 * write and the response to send.
 */
import { KafkaError } from '../../../../protocol/errors.ts';
import type { Encodable } from '../../../../protocol/schema/table.ts';
import type { Clock } from '../../../common/platform/clock.ts';
import type { Random } from '../../../common/platform/random.ts';
import type { ControllerConfig } from '../controller-config.ts';
import { METADATA_VERSION, recordVersion } from '../features.ts';
import type { MetadataImage, PartitionRegistration } from '../image/image.ts';
import { type MetadataRecord, metadataRecord, type metadataRecords, type RecordType } from '../image/records.ts';
import type { RemovalCheck } from './partition-change.ts';

export interface Decision<T> {
  readonly records: readonly MetadataRecord[];
  readonly response: T;
  /** Whether the records are written atomically, and how many are allowed. Defaults to `USER_ATOMIC`. */
  readonly writing?: WriteMode;
}

/** The controller's dependencies, which an operation can use to compute its decision. */
export interface DecisionPorts {
  readonly config: ControllerConfig;
  readonly clock: Clock;
  readonly random: Random;
  readonly chooseUncleanLeader?: UncleanLeaderChoice;
  readonly mayRemove: RemovalCheck;
}

/** Returns the live replica with the most complete log, or undefined if the logs cannot be compared. */
export type UncleanLeaderChoice = (
  state: MetadataImage,
  topicId: string,
  partition: PartitionRegistration,
) => number | undefined;

/** The maximum number of records per user request (`QuorumController.MAX_RECORDS_PER_USER_OP`). */
export const MAX_USER_RECORDS = 10_000;

/** Whether a decision's records are written atomically, and how many records it may have. */
export interface WriteMode {
  readonly isAtomic: boolean;
  readonly maxRecords: number;
}

export const USER_ATOMIC: WriteMode = { isAtomic: true, maxRecords: MAX_USER_RECORDS };
export const USER_NON_ATOMIC: WriteMode = { isAtomic: false, maxRecords: MAX_USER_RECORDS };
export const ATOMIC: WriteMode = { isAtomic: true, maxRecords: Number.POSITIVE_INFINITY };
export const NON_ATOMIC: WriteMode = { isAtomic: false, maxRecords: Number.POSITIVE_INFINITY };

/**
 * Throws POLICY_VIOLATION if a request generates too many records. Call this while the records are still being
 * collected, so that an oversized request fails before it exhausts memory.
 */
export function checkUserRecords(records: readonly MetadataRecord[]): void {
  if (records.length > MAX_USER_RECORDS) throw tooManyRecords(MAX_USER_RECORDS);
}

export function tooManyRecords(maxRecords: number): KafkaError {
  return new KafkaError(
    'POLICY_VIOLATION',
    `The request makes more than ${maxRecords} metadata changes. Split it into smaller requests.`,
  );
}

/** Creates records in the versions required by the current metadata.version. */
export class RecordWriter {
  readonly metadataVersion: number;

  constructor(state: MetadataImage) {
    this.metadataVersion = state.features.get(METADATA_VERSION) ?? 0;
  }

  write<T extends RecordType>(
    type: T,
    value: Encodable<(typeof metadataRecords)[T]>,
    version = recordVersion(type, this.metadataVersion),
  ): MetadataRecord {
    return metadataRecord(type, version, value);
  }
}
