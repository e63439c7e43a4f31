/** Rebuilds the producer state of a log from its snapshots and batches. */
import { KafkaError } from '../../../../protocol/errors.ts';
import type { ReadonlyOrderedMap } from '../../../common/collections/ordered-map.ts';
import type { IntegerSet } from '../../../common/collections/safe-keys.ts';
import type { Logger } from '../../../common/platform/logging/logger.ts';
import { batchFault } from '../appends/batch-fault.ts';
import type { ProducerEntry } from '../appends/producer-entry.ts';
import { decodeProducerSnapshot } from '../appends/producer-snapshot.ts';
import type { ProducerState } from '../appends/producer-state.ts';
import { segmentFileName } from '../directories/file-names.ts';
import type { Segment } from '../segments/segment.ts';
import type { LogStorage } from '../segments/segment-files.ts';
import type { LocalStartFacts } from './manifest.ts';

export interface RebuildOptions {
  readonly producers: ProducerState;
  readonly storage: LogStorage;
  readonly segments: ReadonlyOrderedMap<number, Segment>;
  readonly snapshots: IntegerSet;
  readonly logStartOffset: number;
  readonly offset: number;
  /** The manifest's copy of the transactions that are open at the first local segment. Used if no snapshot is left. */
  readonly localStart: LocalStartFacts | undefined;
  /** Allows leaving out the producers that have no open transaction at `offset`. */
  readonly needsOnlyOpen?: boolean;
  readonly logger: Logger;
}

/**
 * Rebuilds the producer state up to `offset`. Removes unreadable snapshots.
 * @throws CORRUPT_MESSAGE if a batch after the last snapshot is invalid; the state is then incomplete
 */
export async function rebuildProducers(options: RebuildOptions): Promise<void> {
  const { producers, storage, segments, snapshots, logStartOffset, offset, localStart, logger } = options;
  const [first] = segments.first()!;
  // Batches below the log start offset or the first local segment are not replayed, because they may be incomplete.
  const usable = [...snapshots]
    .filter((at) => at <= offset && at >= Math.min(logStartOffset, offset) && at >= first)
    .sort((a, b) => b - a);

  let from: number | undefined;
  for (const at of usable) {
    const path = `${storage.directory}/${segmentFileName(at, '.snapshot')}`;
    const bytes = storage.fs.startup.readFile(path);

    // Producers without an open transaction can be skipped only if no batches are replayed after the snapshot, because
    // such a batch may start a transaction for any of them.
    const wantsAll = !options.needsOnlyOpen || at !== offset;
    const isWanted = (entry: ProducerEntry): boolean => wantsAll || entry.currentTransactionFirstOffset >= 0;
    const entries = bytes === null ? undefined : decodeProducerSnapshot(bytes, isWanted);
    if (entries !== undefined) {
      producers.reset(at, entries);
      from = at;
      break;
    }

    logger.warn({ path }, 'a producer snapshot is unreadable and was removed');
    snapshots.delete(at);
    await storage.fs.remove(path);
  }

  if (from === undefined) {
    // Kafka skips the replay after a clean shutdown, which forgets open transactions if the snapshot was lost.
    const open =
      first > logStartOffset && first === localStart?.localStartOffset ? localStart.openTransactions : undefined;
    producers.reset(logStartOffset, open === undefined ? [] : decodeProducerSnapshot(Buffer.from(open, 'base64')));
    from = logStartOffset;
  }

  if (from < offset) {
    const firstBase = segments.floor(from)?.[0];
    for (const segment of [...segments.values(firstBase, offset)]) {
      let nextOffset = segment.baseOffset;
      for await (const located of segment.scanToEnd(from > nextOffset ? await segment.startFor(from) : 0)) {
        for (const { batch, position } of located) {
          // The checksum does not cover the base offset, so stop only if the previous batch also ends at the target
          // offset.
          if (nextOffset === offset && batch.baseOffset === offset) return producers.advanceTo(offset);

          const fault = batchFault(batch, nextOffset, segment.baseOffset);
          if (fault !== undefined) {
            const where = `byte ${position} of ${segment.path('.log')}`;
            throw new KafkaError('CORRUPT_MESSAGE', `the batch at ${where} has ${fault}`);
          }

          ({ nextOffset } = batch);
          if (batch.lastOffset >= from && batch.baseOffset < offset) producers.apply(batch);
        }
      }
    }
  }

  producers.advanceTo(offset);
}
