/** Limits the state that a mirror's source or an archive can make the logs of one directory hold (ADR 0128). */
import { KafkaError } from '../../../../protocol/errors.ts';
import { type KnownProducers, RESTORE_MIRROR, storedProducerId } from '../../../../protocol/mirror.ts';
import type { BatchView } from '../../../../protocol/records/batch.ts';
import { integerKey } from '../../../common/collections/safe-keys.ts';
import type { Clock } from '../../../common/platform/clock.ts';
import { readMarker } from './producer-checks.ts';

/** Every 2^31 offsets need a segment, even without records. */
const MAX_LAPS = 10_000;
/**
 * A mirror's budget sets memory aside for producers, at 600 bytes each, and its aborted transactions share that. One
 * takes up to 70 bytes in its index, and 40 more during a compaction.
 */
const ABORTS_PER_PRODUCER = 5;
/** A count visits every segment, so appends in between only add to it. */
const RECOUNT_MS = 1000;

interface Configured {
  readonly config: { readonly mirror: { readonly mirror: string } | null };
}

interface Counted extends Configured {
  readonly abortedCount: number;
  readonly logStartOffset: number;
  readonly producers: { readonly size: number };
  readonly logEndOffset: number;
}

interface Appended extends Configured {
  readonly name: string;
  readonly nextOffset: number;
  readonly producers: KnownProducers;
}

/** A restore has counted its producers and aborted transactions before it starts, against a limit that the operator can raise. */
function isRestore({ config }: Configured): boolean {
  return config.mirror?.mirror === RESTORE_MIRROR;
}

function lapsBetween(startOffset: number, endOffset: number): number {
  return Math.floor(endOffset / 2 ** 31) - Math.floor(startOffset / 2 ** 31);
}

export class MirrorLimits {
  readonly #clock: Clock;
  readonly #logs: () => readonly Counted[];
  readonly #maxAborts: number;
  readonly #maxProducers: number;
  #held = { producers: 0, mirroredAborts: 0, aborts: 0, laps: 0, countedMs: Number.NEGATIVE_INFINITY };

  /**
   * @param maxAborts `samsa.mirror.max.aborted.transactions`. Transaction indexes stay in memory, and one
   * `read_committed` fetch may have to search all of a partition's.
   * @param maxProducers `samsa.mirror.max.producers`. Each producer of a partition takes about 500 bytes of heap, and a
   * source can invent one per 68 bytes.
   */
  constructor(
    clock: Clock,
    logs: () => readonly Counted[],
    maxAborts = Number.POSITIVE_INFINITY,
    maxProducers = Number.POSITIVE_INFINITY,
  ) {
    this.#maxProducers = maxProducers;
    this.#clock = clock;
    this.#logs = logs;
    this.#maxAborts = maxAborts;
  }

  /**
   * Counts the new producers, aborted transactions and offsets of batches that are about to be appended.
   * @throws POLICY_VIOLATION if there are too many
   */
  admit(log: Appended, batches: readonly BatchView[]): void {
    const ofProducers = batches.filter(({ producerId }) => producerId >= 0);
    const ids = (isRestore(log) ? [] : ofProducers).map(({ producerId }) =>
      storedProducerId(producerId, log.producers),
    );
    const producers = new Set(ids.filter((id) => !log.producers.has(id)).map(integerKey)).size;
    const aborts = ofProducers.filter((batch) => batch.isControl && readMarker(batch)?.type === 'abort').length;
    const laps = lapsBetween(log.nextOffset, batches.at(-1)!.nextOffset);
    if (producers + aborts + laps === 0) return;
    const held = this.#count();
    const mirroredAborts = isRestore(log) ? 0 : aborts;
    const weight = held.producers + producers + (held.mirroredAborts + mirroredAborts) / ABORTS_PER_PRODUCER;
    if (producers + mirroredAborts > 0 && weight > this.#maxProducers) {
      throw new KafkaError(
        'POLICY_VIOLATION',
        `cannot copy into ${log.name}: mirrors may have at most ${this.#maxProducers} producers per log directory, ` +
          `and ${ABORTS_PER_PRODUCER} aborted transactions count as one. ` +
          'Wait for idle ones to expire (producer.id.expiration.ms), copy fewer topics at a time, or if you trust the source, raise samsa.mirror.max.producers and restart the brokers',
      );
    }
    if (aborts > 0 && held.aborts + aborts > this.#maxAborts) {
      throw new KafkaError(
        'POLICY_VIOLATION',
        `cannot copy into ${log.name}: the mirrors and restores in its log directory have too many aborted transactions. ` +
          'If you trust the source, raise samsa.mirror.max.aborted.transactions and restart the brokers',
      );
    }
    if (laps > 0 && held.laps + laps > MAX_LAPS) {
      const excess = 'the mirrors and restores in its log directory span too many offsets; copy fewer topics at a time';
      throw new KafkaError('POLICY_VIOLATION', `cannot copy into ${log.name}: ${excess}`);
    }
    held.laps += laps;
    held.producers += producers;
    held.mirroredAborts += mirroredAborts;
    held.aborts += aborts;
  }

  #count() {
    const countedMs = this.#clock.monotonic();
    if (countedMs - this.#held.countedMs < RECOUNT_MS) return this.#held;
    this.#held = { producers: 0, mirroredAborts: 0, aborts: 0, laps: 0, countedMs };
    for (const log of this.#logs()) {
      if (log.config.mirror === null) continue;
      const { abortedCount } = log;
      if (!isRestore(log)) {
        this.#held.producers += log.producers.size;
        this.#held.mirroredAborts += abortedCount;
      }
      this.#held.aborts += abortedCount;
      this.#held.laps += lapsBetween(log.logStartOffset, log.logEndOffset);
    }
    return this.#held;
  }
}
