import { partitionName, type TopicIdPartition } from '../../../../protocol/topic-partition.ts';
import type { SegmentName } from '../../../common/storage/manifest.ts';
import type { TierPorts } from '../ports.ts';
import type { Lineage } from './lineage.ts';

interface SearchedLog {
  readonly id: TopicIdPartition;
  readonly lineage: Lineage;
  readonly localStartOffset: number;
}

interface Gap {
  readonly from: number;
  /** Exclusive. */
  readonly to: number;
}

/**
 * Searches the store for the offsets below a local log that no finished copy covers. Such a gap is real after a
 * deletion, compaction or an unclean election. But it also appears when `__remote_log_metadata` has lost records, so it
 * may be skipped only once the store is known to have nothing there (ADR 0059).
 */
export class GapSearch {
  readonly #log: SearchedLog;
  readonly #ports: TierPorts;
  readonly #searched: Gap[] = [];
  #running: Promise<void> | undefined;

  constructor(log: SearchedLog, ports: TierPorts) {
    this.#log = log;
    this.#ports = ports;
  }

  /** Whether a gap at or above `offset` has not been searched yet. The metadata must be loaded. */
  isDue(offset: number): boolean {
    return this.#unsearched(offset).length > 0;
  }

  /** Records the complete segments that the store has in the gaps at or above `offset` as finished. */
  async search(offset: number): Promise<void> {
    while (this.isDue(offset)) {
      this.#running ??= this.#search(this.#unsearched(offset)).finally(() => {
        this.#running = undefined;
      });
      await this.#running;
    }
  }

  #unsearched(offset: number): Gap[] {
    const { lineage, localStartOffset } = this.#log;
    const gaps: Gap[] = [];
    for (let from = offset, at = lineage.indexOf(offset); from < localStartOffset; at++) {
      const span = lineage.spans[at];
      const to = Math.min(span?.segment.startOffset ?? localStartOffset, localStartOffset);
      if (from < to) gaps.push({ from, to });
      from = span?.end ?? localStartOffset;
    }
    return gaps.filter(({ from, to }) => !this.#searched.some((each) => each.from <= from && to <= each.to));
  }

  async #search(gaps: readonly Gap[]): Promise<void> {
    const { metadata, storage, logger } = this.#ports;
    const { id } = this.#log;
    const isCandidate = (name: SegmentName): boolean =>
      name.startOffset < gaps.at(-1)!.to && (metadata.find(name)?.state ?? 'copyStarted') === 'copyStarted';
    const names = (await storage.list(id)).filter(isCandidate);
    // Another broker may have recorded a listed segment in the meantime.
    if (names.length > 0) await metadata.catchUp(id);
    for (const name of names) {
      if (!isCandidate(name)) continue;
      const known = metadata.find(name);
      const segment = known ?? (await storage.describe(name));
      const { startOffset, endOffset } = segment;
      if (!gaps.some(({ from, to }) => startOffset < to && endOffset >= from)) continue;
      if (known === undefined) await metadata.record(segment, 'copyStarted');
      await metadata.record(segment, 'copyFinished');
      const fields = { partition: partitionName(id), startOffset, endOffset };
      logger.warn(fields, 'found a remote segment whose metadata was lost, and recorded it again');
    }
    this.#searched.push(...gaps);
  }
}
