/**
 * Measures the peak message rate while producing and consuming concurrently. Batches are as large as allowed, since a
 * broker's cost is mostly per batch.
 */
import { tailScenario } from '../support/produce.ts';

export const peakLoad = {
  inFlight: 8,
  recordBytes: 100,
  // The batch size before compression. lz4 compresses the batch to just below the default `message.max.bytes`.
  batchBytes: 3_984_588,
  values: 'similar',
  compression: 'lz4',
} as const;

export default tailScenario({
  title: 'raw loader, 1 producer and 1 consumer that verifies CRCs, 1 partition, 1 MB lz4 batches of 100 B records',
  pairs: 1,
  ...peakLoad,
});
