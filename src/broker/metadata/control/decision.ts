/** The common parts of controller decisions. A decision consists of records and an answer. */
import { KafkaError } from '../../../../protocol/errors.ts';
import type { Encodable } from '../../../../protocol/schema/table.ts';
import type { Clock } from '../../../common/platform/clock.ts';
import type { Random } from '../../../common/platform/random.ts';
import type { ControllerConfig } from '../controller-config.ts';
import { METADATA_VERSION, recordVersion } from '../features.ts';
import type { MetadataImage } from '../image/image.ts';
import { type MetadataRecord, metadataRecord, type metadataRecords, type RecordType } from '../image/records.ts';

export interface Decision<T> {
  readonly records: readonly MetadataRecord[];
  readonly response: T;
  /** Default: `OF_A_USER`. */
  readonly writing?: Writing;
}

/** The parts of the controller that decisions use. */
export interface DecisionPorts {
  readonly config: ControllerConfig;
  readonly clock: Clock;
  readonly random: Random;
}

/** The maximum number of records for a user's request (`QuorumController.MAX_RECORDS_PER_USER_OP`). */
export const MAX_USER_RECORDS = 10_000;

/** How to write a decision's records: atomically or not, and the maximum number. */
export interface Writing {
  readonly isAtomic: boolean;
  readonly maxRecords: number;
}

export const OF_A_USER: Writing = { isAtomic: true, maxRecords: MAX_USER_RECORDS };
export const OF_A_USER_APART: Writing = { isAtomic: false, maxRecords: MAX_USER_RECORDS };
export const WHOLE: Writing = { isAtomic: true, maxRecords: Number.POSITIVE_INFINITY };
export const APART: Writing = { isAtomic: false, maxRecords: Number.POSITIVE_INFINITY };

/**
 * Throws POLICY_VIOLATION if a request causes too many records. Call it while they are collected, because a single
 * request could fill the memory.
 */
export function checkUserRecords(records: readonly MetadataRecord[]): void {
  if (records.length <= MAX_USER_RECORDS) return;
  throw new KafkaError('POLICY_VIOLATION', 'Unable to perform excessively large batch operation.');
}

/** Creates records in the versions that fit the current metadata.version. */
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
