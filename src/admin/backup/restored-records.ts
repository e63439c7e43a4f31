import { records } from '../../../protocol/records/batch.ts';
import { controlType } from '../../../protocol/records/control.ts';
import type { ConsumedMessage } from '../../client/messages.ts';
import { contains, type Range, within } from '../../client/share/offset-ranges.ts';
import { countWhile } from '../../common/collections/binary-search.ts';
import { getOrInsert } from '../../common/collections/get-or-insert.ts';
import { type IntegerKey, integerKey } from '../../common/collections/safe-keys.ts';
import type { PartitionScan } from './partition-scan.ts';
import { readBatches } from './restore-source.ts';

/**
 * Yields the committed records that a restore writes to a partition, at the `wanted` offsets. They come from the
 * archive, because a restored topic looks empty until its promotion. A transaction's records come at its marker.
 */
export async function* restoredRecords(
  scan: PartitionScan,
  signal: AbortSignal,
  wanted: readonly Range[] = [[0, Number.POSITIVE_INFINITY]],
): AsyncGenerator<ConsumedMessage> {
  const { topic, partition, startOffset, endOffset } = scan.source;
  const ranges = within(wanted, [[startOffset, endOffset]]);
  if (ranges.length === 0) return;

  const open = new Map<IntegerKey, ConsumedMessage[]>();
  for await (const chunk of readBatches(scan.source, ranges[0]![0], () => {}, signal)) {
    for (const batch of chunk.flatMap((each) => scan.select(each) ?? [])) {
      const next = ranges[countWhile(ranges.length, (at) => ranges[at]![1] <= batch.baseOffset)];
      if (next === undefined && open.size === 0) return;

      if (batch.isControl) {
        const [marker] = records(batch);
        if (controlType(marker!) === 'commit') yield* open.get(integerKey(batch.producerId)) ?? [];
        open.delete(integerKey(batch.producerId));
      } else if (next !== undefined && next[0] < batch.nextOffset) {
        for (const { offset, timestamp, key, value, headers } of records(batch)) {
          if (!contains(ranges, offset)) continue;
          const message = { topic, partition, offset, timestamp, key, value, headers };
          if (batch.isTransactional) getOrInsert(open, integerKey(batch.producerId), () => []).push(message);
          else yield message;
        }
      }
    }
  }
}
