import { array, bool, float64, int32, int64, string } from '../../schema/table.ts';
import { TAGS } from '../tags.ts';
import { samsaApi } from './define.ts';

/** Asks a leader for the first record that a consumer would receive from each offset. */
export const FIND_NEXT_RECORDS = samsaApi({
  name: 'FindNextRecords',
  versions: '0',
  request: {
    positions: array('0+', {
      topic: string('0+', { entityType: 'topicName' }),
      partition: int32('0+'),
      offset: int64('0+'),
    }),
  },
  response: {
    /** One for each position, in the same order. */
    records: array('0+', {
      /** Only transaction markers and aborted records are between the position and this offset. */
      offset: int64('0+'),
      /** NaN if no record was found, or if it has no timestamp. */
      timestamp: float64('0+'),
      /** Set if the position is below it. The search has then begun there, and `offset` is the position. */
      logStartOffset: int64('0+', { tagged: '0+', tag: TAGS.searchStart, default: -1 }),
      /** Set with `logStartOffset`: only markers and aborted records are between the two. */
      retainedOffset: int64('0+', { tagged: '0+', tag: TAGS.retainedOffset, default: -1 }),
      /** Whether the search reached its limit among markers and aborted records. */
      isCutShort: bool('0+', { tagged: '0+', tag: TAGS.isCutShort }),
    }),
  },
});
