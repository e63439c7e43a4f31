import { batches } from '../../../../protocol/records/batch.ts';

/** Whether stored batches contain zstd, which clients before KIP-110 cannot read. */
export function hasZstdBatch(records: readonly Buffer[]): boolean {
  for (const part of records) for (const batch of batches(part)) if (batch.compression === 'zstd') return true;
  return false;
}
