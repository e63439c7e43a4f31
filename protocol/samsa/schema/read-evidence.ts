import { array, bool, float64, int32, int64, string, struct } from '../../schema/table.ts';
import type { LibraryFamily } from '../diagnostics.ts';
import { TAGS } from '../tags.ts';
import { NULLABLE, oneOf, samsaApi } from './define.ts';

const client = struct('0+', {
  clientId: string('0+'),
  host: string('0+'),
  library: string('0+', NULLABLE),
  family: oneOf<LibraryFamily>('0+'),
});

const rewind = { offset: int64('0+'), count: int64('0+'), atMs: float64('0+'), intervalMs: float64('0+') };
const outOfRange = { offset: int64('0+'), logStartOffset: int64('0+'), wasReading: bool('0+'), atMs: float64('0+') };
const position = { topic: string('0+'), partition: int32('0+'), offset: int64('0+') };
const schemaUse = { ...position, recordOffset: int64('0+'), schemaId: int32('0+') };
const reset = { offset: int64('0+'), isLatest: bool('0+'), atMs: float64('0+') };
const producer = { client, transactionalId: string('0+'), isConnected: bool('0+') };
const transaction = { sinceMs: float64('0+'), isHanging: bool('0+'), producer: struct('0+', producer, NULLABLE) };

/**
 * Asks another broker what it knows about some topics and clients (ADR 0135). `broker/diagnostics/evidence.ts` documents
 * the fields. Times are on the responding broker's monotonic clock.
 */
export const READ_EVIDENCE = samsaApi({
  name: 'ReadEvidence',
  versions: '0',
  request: {
    topics: array('0+', 'string', { entityType: 'topicName' }),
    clientIds: array('0+', 'string'),
    /** The positions that consumers do not get past. See `SchemaEvidence`. */
    stuckAt: array('0+', position, { tagged: '0+', tag: TAGS.stuckAt, ignorable: true }),
  },
  response: {
    nowMs: float64('0+'),
    partitions: array('0+', {
      topic: string('0+'),
      partition: int32('0+'),
      logStartOffset: int64('0+'),
      lastStableOffset: int64('0+'),
      highWatermark: int64('0+'),
      logEndOffset: int64('0+'),
      isTransactional: bool('0+'),
      transaction: struct('0+', transaction, NULLABLE),
      reads: array('0+', {
        client,
        firstOffset: int64('0+'),
        firstMs: float64('0+'),
        skipped: int64('0+'),
        offset: int64('0+'),
        furthestOffset: int64('0+'),
        isReadCommitted: bool('0+'),
        deliveredOffset: int64('0+'),
        firstDeliveryMs: float64('0+'),
        fetchedMs: float64('0+'),
        offers: array('0+', { endOffset: int64('0+'), atMs: float64('0+') }),
        rewind: struct('0+', rewind, NULLABLE),
        outOfRange: struct('0+', outOfRange, NULLABLE),
        compressed: struct('0+', { codec: string('0+'), offset: int64('0+') }, NULLABLE),
        closedMs: float64('0+'),
        resets: array('0+', reset, { tagged: '0+', tag: TAGS.offsetResets }),
      }),
    }),
    keys: array('0+', {
      client,
      topic: string('0+'),
      partitionCount: int32('0+'),
      partitioners: array('0+', { name: oneOf<'murmur2' | 'crc32'>('0+') }),
      isSpreading: bool('0+'),
      keys: array('0+', { hash: int64('0+'), partition: int32('0+'), offset: int64('0+') }),
      atMs: float64('0+'),
    }),
    clientIds: array('0+', 'string'),
    groupClientIds: array('0+', 'string'),
    schemaUses: array('0+', schemaUse, { tagged: '0+', tag: TAGS.schemaUses, ignorable: true }),
    schemaIdsNotFound: array('0+', 'int32', { tagged: '0+', tag: TAGS.schemaIdsNotFound, ignorable: true }),
  },
});
