import type { BatchView } from '../../../protocol/records/batch.ts';
import { verifiedBatches } from '../../../protocol/records/verified-batches.ts';
import { unlessAborted } from '../../common/async/unless-aborted.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import type { LogManager } from '../log/directories/log-manager.ts';
import type { Incidents } from '../log/incidents.ts';
import type { Log } from '../log/log.ts';
import type { DamagedPart } from '../log/recovery/damage.ts';
import { scanSealed } from '../log/recovery/segment-scan.ts';
import type { Segment } from '../log/segments/segment.ts';
import type { SealedSegment } from '../log/tiered-log.ts';
import type { Partition } from './partition.ts';

/**
 * The maximum size of a corrupt range that can be repaired. The replacement batches are held in memory until they have
 * been verified to match the range exactly.
 */
const MAX_REPAIR_BYTES = 128 * 1024 ** 2;

/** Another copy of a partition's committed records. */
export interface RepairSource {
  readonly name: string;
  /** Reads record batches from this copy, starting with the batch that contains `offset`. */
  readonly read: (offset: number) => Promise<Buffer>;
}

export interface SegmentRepairOptions {
  readonly nodeId: number;
  readonly incidents: Incidents;
  readonly logger: Logger;
  readonly logs: Pick<LogManager, 'reload'>;
  /** Returns the other copies of the partition that are expected to contain `offset`. */
  readonly sourcesOf: (partition: Partition, offset: number) => readonly RepairSource[];
}

/**
 * The result of verifying a segment. `changed` means that the segment was deleted, compacted or truncated during the
 * check.
 */
export type Verdict = 'intact' | 'corrupt' | 'changed';

interface Check {
  readonly partition: Partition;
  readonly log: Log;
  readonly sealed: SealedSegment;
  /** The segment's size when the check started. */
  readonly sizeInBytes: number;
  /** Whether the segment is still part of the log, with the same records. */
  readonly isCurrent: () => boolean;
}

interface Corruption extends Check {
  readonly parts: readonly DamagedPart[];
  /** The reason why the damaged parts have not been repaired. */
  readonly reason: string;
}

/**
 * Verifies sealed segments, and overwrites corrupt ranges with the same batches from another replica or from remote
 * storage. Offsets and positions do not change, so the replica keeps its role and its indexes (ADR 0087).
 */
export class SegmentRepair {
  readonly #options: SegmentRepairOptions;
  readonly #corrupt = new Map<Segment, Corruption>();
  #repairs = 0;

  constructor(options: SegmentRepairOptions) {
    this.#options = options;
  }

  /** The number of corrupt byte ranges that have been repaired. */
  get repairs(): number {
    return this.#repairs;
  }

  get corruptSegments(): number {
    return this.#unrepaired().length;
  }

  /** Whether verification has found corruption in the segment that has not been repaired yet. */
  isCorrupt(segment: Segment): boolean {
    return this.#unrepaired().some(({ sealed }) => sealed.segment === segment);
  }

  /** The first offset at which the log has corruption that has not been repaired. */
  corruptionIn(log: Log): number | undefined {
    if (this.#corrupt.size === 0) return undefined;
    return this.#unrepaired().find((corruption) => corruption.log === log)?.parts[0]?.offset;
  }

  /** Gives up the corrupt records: recovery turns them into holes, whose loss is then accepted. */
  async acceptLoss(partition: Partition): Promise<void> {
    const corrupt = this.#unrepaired().flatMap(({ log, sealed }) => (log === partition.log ? sealed.segment : []));
    partition.replaceLog(await this.#options.logs.reload(partition.topicPartition, corrupt));
    await partition.log.acceptLoss();
  }

  /**
   * Reads the whole segment, and repairs it if necessary and possible. Only committed records can be repaired.
   * @param pace called with the size of each chunk that was read
   */
  async verify(
    partition: Partition,
    sealed: SealedSegment,
    signal: AbortSignal,
    pace?: (bytes: number) => Promise<void>,
  ): Promise<Verdict> {
    const { log } = partition;
    const { truncations } = log;
    const isCurrent = (): boolean => log.truncations === truncations && log.hasSealed(sealed);
    let repairedAt = -1;
    try {
      for (;;) {
        const check = { partition, log, sealed, isCurrent, sizeInBytes: sealed.segment.sizeInBytes };
        const parts = await this.#scan(check, signal, pace);
        if (!isCurrent()) return 'changed';
        if (parts.length === 0) break;
        const found = { ...check, parts, reason: 'the repair had no effect' };
        const left = parts[0]!.position > repairedAt ? await this.#repair(found, signal) : found;
        if (!isCurrent()) return 'changed';
        if (left.parts.length > 0) return this.#noteCorrupt(left);
        repairedAt = parts[0]!.position;
      }
    } catch (error) {
      if (isCurrent()) throw error;
      return 'changed';
    }
    this.#corrupt.delete(sealed.segment);
    return 'intact';
  }

  /**
   * Retries the repairs that have failed. A segment is verified again only if it has since been repaired or truncated.
   */
  async retry(signal: AbortSignal): Promise<void> {
    for (const known of this.#unrepaired()) {
      const isUnchanged = known.isCurrent() && (await this.#repair(known, signal)).parts.length === known.parts.length;
      if (!isUnchanged) await this.verify(known.partition, known.sealed, signal);
    }
  }

  #unrepaired(): Corruption[] {
    for (const [segment, { sealed, parts, log }] of this.#corrupt) {
      if (!log.hasSealed(sealed) || parts.at(-1)!.nextOffset <= log.logStartOffset) this.#corrupt.delete(segment);
    }
    return [...this.#corrupt.values()];
  }

  #noteCorrupt(corruption: Corruption): Verdict {
    const { partition, sealed, parts, reason } = corruption;
    this.#corrupt.set(sealed.segment, corruption);
    const offsets = parts.map(({ offset, nextOffset }) => `${offset} to ${nextOffset - 1}`);
    this.#options.logger.error(
      { partition: partition.name, segment: sealed.segment.path('.log'), offsets, reason },
      'found corrupt records but no intact copy to repair them from; will retry. See "Damaged files" in docs/guides/operating/troubleshooting.md',
    );
    return 'corrupt';
  }

  async #scan(check: Check, signal: AbortSignal, pace?: (bytes: number) => Promise<void>): Promise<DamagedPart[]> {
    const { log, sealed, isCurrent } = check;
    const checkCurrent = (): void => {
      signal.throwIfAborted();
      if (!isCurrent()) throw new Error('the segment is no longer in the log');
    };
    checkCurrent();
    const parts = await scanSealed(
      sealed,
      (offset) => log.epochForOffset(offset),
      async (bytes) => {
        await pace?.(bytes);
        checkCurrent();
      },
    );
    const [first] = parts;
    if (first !== undefined && isGap(first) && (await this.#isValidGap(check, first, signal))) return [];
    return parts.filter(({ nextOffset }) => nextOffset > log.logStartOffset);
  }

  /**
   * Whether missing offsets after a segment's last batch are legitimate rather than a sign of corruption. They are
   * legitimate if the log is compacted, or if every other copy has the same gap.
   */
  async #isValidGap({ partition, log }: Check, gap: DamagedPart, signal: AbortSignal): Promise<boolean> {
    if (log.mayHaveGaps) return true;
    for (const source of this.#options.sourcesOf(partition, gap.offset)) {
      const firstOffset = async (): Promise<number> => {
        const [batch] = verifiedBatches(await source.read(gap.offset), partition.name, gap.offset);
        return batch?.baseOffset ?? -1;
      };
      const offset = await unlessAborted(
        firstOffset().catch(() => -1),
        signal,
      );
      if (offset < gap.nextOffset) return false;
    }
    return true;
  }

  /** Tries to repair each damaged part of a segment, and returns the parts that are still corrupt. */
  async #repair(corruption: Corruption, signal: AbortSignal): Promise<Corruption> {
    const parts: DamagedPart[] = [];
    let { reason } = corruption;
    for (const part of corruption.parts) {
      const failure = await this.#repairPart(corruption, part, signal);
      if (failure === undefined) continue;
      parts.push(part);
      reason = failure;
    }
    return { ...corruption, parts, reason };
  }

  /** Tries to repair one damaged part. Returns undefined on success, or the reason for the failure. */
  async #repairPart(check: Check, part: DamagedPart, signal: AbortSignal): Promise<string | undefined> {
    const { partition, log, sealed, isCurrent } = check;
    if (part.nextOffset <= log.logStartOffset) return undefined;
    if (isGap(part) && (await this.#isValidGap(check, part, signal))) return undefined;
    if (part.end - part.position > MAX_REPAIR_BYTES) return `more than ${MAX_REPAIR_BYTES} bytes are corrupt`;
    const failures: string[] = [];
    for (const source of this.#options.sourcesOf(partition, part.offset)) {
      const bytes = await unlessAborted(
        replacement(check, part, source).catch(
          (error: Error) => void failures.push(`${source.name}: ${error.message}`),
        ),
        signal,
      );
      if (bytes === undefined) continue;
      this.#repairs++;
      if (!(await log.overwrite(sealed.segment, part.position, bytes, isCurrent))) return 'the log has changed';
      const text = `broker ${this.#options.nodeId} has repaired corrupt records in ${partition.name}`;
      this.#options.incidents.add(text, 'Check its disk, which may be failing.', partition.topicPartition.topic);
      const offsets = `${part.offset} to ${part.nextOffset - 1}`;
      this.#options.logger.warn(
        { partition: partition.name, segment: sealed.segment.path('.log'), offsets, source: source.name },
        'repaired corrupt records from an intact copy; check the disk',
      );
      return undefined;
    }
    return failures.length === 0 ? 'there is no other copy' : failures.join('; ');
  }
}

function isGap({ position, end }: DamagedPart): boolean {
  return position === end;
}

/**
 * Reads the batches of a corrupt range from another copy. Rejects unless they are valid, have this log's leader epochs,
 * and fill the range exactly. Compaction or an unclean election may have made the copies differ.
 */
async function replacement(check: Check, part: DamagedPart, source: RepairSource): Promise<Buffer> {
  const found: Buffer[] = [];
  let size = 0;
  let offset = part.offset;
  while (offset < part.nextOffset) {
    const from = offset;
    const bytes = await source.read(Math.max(from, check.log.logStartOffset));
    for (const batch of verifiedBatches(bytes, check.partition.name, from)) {
      if (batch.baseOffset >= part.nextOffset) offset = part.nextOffset;
      if (offset === part.nextOffset) break;
      if (!belongsAt(batch, offset, part, check.log)) throw new Error(`its batch at offset ${offset} differs`);
      found.push(Buffer.from(batch.bytes()));
      size += batch.sizeInBytes;
      offset = batch.nextOffset;
      if (offset === part.nextOffset) break;
    }
    if (offset === from) throw new Error(`it has no committed records at offset ${offset}`);
    if (size > MAX_REPAIR_BYTES) throw new Error(`more than ${MAX_REPAIR_BYTES} bytes are missing`);
  }
  const room = part.end - part.position;
  // If the end of the segment file was cut off, the replacement may be larger than the damaged range.
  const mayGrow = part.end === check.sizeInBytes && !check.log.mayHaveGaps;
  if (size === 0 || size < room || (size > room && !mayGrow)) {
    throw new Error(`it has ${size} bytes instead of ${room}`);
  }
  return Buffer.concat(found);
}

function belongsAt(batch: BatchView, offset: number, part: DamagedPart, log: Log): boolean {
  const { baseOffset, nextOffset, partitionLeaderEpoch } = batch;
  // Do not copy an empty batch, which may be a placeholder for records that the other copy has lost too (ADR 0043).
  if (batch.count === 0 && !log.mayHaveGaps) return false;
  // Never fill a gap with a transactional batch. The gap may have been caused by compaction, in which case the
  // transaction index no longer shows whether the batch was aborted.
  if (isGap(part) && batch.isTransactional) return false;
  const epoch = log.epochForOffset(Math.max(baseOffset, log.logStartOffset)) ?? -1;
  return baseOffset >= offset && nextOffset <= part.nextOffset && partitionLeaderEpoch === epoch;
}
