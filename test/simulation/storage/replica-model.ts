/** What a replica has been given, and which parts of it must have survived. Nothing in it is read from the log's files. */

import { batches, records } from '../../../protocol/records/batch.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { buildEndTxnMarker } from '../../../protocol/records/control.ts';
import type { Log } from '../../../src/broker/log/log.ts';
import type { AbortedTransaction } from '../../../src/broker/log/segments/transaction-index.ts';
import { Violation } from '../../broker/raft/simulation/safety.ts';
import { abortedBetween } from '../../support/aborted.ts';
import type { World } from '../world.ts';

/** The least difference between the timestamps of two batches. */
export const BATCH_INTERVAL_MS = 10_000;

export interface ModelBatch {
  readonly baseOffset: number;
  readonly nextOffset: number;
  readonly epoch: number;
  readonly producerId: number;
  readonly timestamp: number;
  readonly kind: 'plain' | 'transactional' | 'commit' | 'abort';
  /** Whether compaction may remove the batch, because other batches have the same key. */
  readonly hasSharedKey: boolean;
  readonly bytes: Buffer;
}

/** The offsets from `from` up to, but not including, `to` may be lost to disk damage. */
export interface DamagedRange {
  readonly from: number;
  readonly to: number;
  /** Whether the log must record any loss as a hole. */
  readonly isReported: boolean;
  /** Whether only a startup that directly follows the graceful shutdown can detect the damage. */
  readonly needsCleanStart: boolean;
  /** If remote storage has a copy of the damaged segment, the offset at which that segment ends. */
  readonly copiedUntil?: number;
}

export class ReplicaModel {
  readonly topicId: string;
  readonly #world: World;
  batches: ModelBatch[] = [];
  /** The offset of the leader's next batch. */
  end = 0;
  /** The batches below this offset survive a kill. */
  writtenTo = 0;
  /** The batches below this offset survive a power failure. */
  flushedTo = 0;
  /** The log start offset must be in this range. */
  leastStart = 0;
  mostStart = 0;
  /** The part of `leastStart` that Kafka's own files record. */
  exportedStart = 0;
  /** The batches below this offset may be in remote storage only. */
  mostLocalStart = 0;
  isCompacted = false;
  wasCompacted = false;
  hasTornTimeIndexes = false;
  /** Whether the manifest may be the only record of the transactions that are open in remote storage. */
  needsManifest = false;
  /** Whether a full disk may have withdrawn the manifest since the last startup. */
  hadFullDisk = false;
  /** Whether a move may have left an old copy, which startup prefers if it has all of the log's batches and more. */
  mayHaveOldCopy = false;
  /** Damage that cost no records, as when it was below the log start offset, and so was never repaired. */
  readonly earlierDamage: DamagedRange[] = [];
  /** The batches that the last check found to be removed by compaction. They do not hold back retention. */
  readonly compactedAway = new Set<ModelBatch>();
  /** The files that the log had before its compactions, by name. */
  readonly earlierFiles = new Map<string, Buffer>();
  /** The batches that were truncated since the last append. */
  #truncated: ModelBatch[] = [];
  readonly #endedEpochs = new Set<number>();
  #counter = 0;
  /** No transaction begins until the counter has passed this, so that compaction can catch up with the last one. */
  #quietUntil = 0;

  constructor(world: World) {
    this.#world = world;
    this.topicId = world.random.bytes(16).toString('base64url');
  }

  /**
   * Adds the leader's next batch. Its epoch may be lower than that of a truncated batch.
   * @param backdated by how many batches its timestamp is behind
   */
  next(backdated = 0): ModelBatch {
    const world = this.#world;
    const id = ++this.#counter;
    const baseOffset = this.end + (this.wasCompacted && world.chance(0.05) ? world.count(1, 3) : 0);
    const last = this.batches.at(-1)?.epoch ?? 0;
    let epoch = last + (world.chance(0.15) ? world.count(1, 3) : 0);
    // A leader never writes two different batches at one offset.
    while (this.#endedEpochs.has(epoch)) epoch++;
    this.#truncated = [];
    const kinds = !this.#hasOpenTransaction
      ? (['plain', 'plain', 'transactional'] as const)
      : (['plain', 'commit', 'abort'] as const);
    const kind = id < this.#quietUntil ? 'plain' : world.pick(kinds)!;
    const isMarker = kind === 'commit' || kind === 'abort';
    if (isMarker && this.wasCompacted && world.chance(0.2)) this.#quietUntil = id + 50;
    // One producer runs all transactions, so a lost marker joins two of them.
    const producerId = kind === 'plain' ? id : 0;
    const hasSharedKey = world.chance(0.6);
    // Batches are far apart, so that retention can fall between two of them, but too young for their producers to expire.
    const timestamp = world.time.now() - 12 * 3_600_000 + (id - backdated) * BATCH_INTERVAL_MS;
    // As in transaction version 2, a marker bumps the epoch. Compaction then keeps no trace of the batch before it.
    const header = { baseOffset, partitionLeaderEpoch: epoch, producerId, producerEpoch: kind === 'plain' ? 0 : id };
    // A value may hold a valid batch, which recovery must never take for a part of the log.
    const inner = world.chance(0.25)
      ? [buildBatch([{ timestamp, key: null, value: null }], { baseOffset: baseOffset + world.pick([1, 2, 1000])! })]
      : [];
    const contents = Array.from({ length: isMarker || inner.length > 0 ? 1 : world.count(1, 3) }, (_, at) => ({
      timestamp,
      key: Buffer.from(hasSharedKey ? 'shared' : `${id}.${at}`),
      value: Buffer.concat([Buffer.from(`value ${id}`), ...inner, Buffer.from('.')]),
    }));
    const bytes = isMarker
      ? buildEndTxnMarker({ ...header, type: kind, coordinatorEpoch: 0, timestamp })
      : buildBatch(contents, { ...header, baseSequence: 0, isTransactional: kind === 'transactional' });
    this.end = baseOffset + contents.length;
    const batch = { baseOffset, nextOffset: this.end, epoch, producerId, timestamp, kind, hasSharedKey, bytes };
    this.batches.push(batch);
    return batch;
  }

  /** Withdraws the promises for the offsets from `offset` on. */
  mayEndAt(offset: number): void {
    this.writtenTo = Math.min(this.writtenTo, offset);
    this.flushedTo = Math.min(this.flushedTo, offset);
  }

  endAt(offset: number): void {
    this.mayEndAt(offset);
    const removed = this.batches.filter(({ nextOffset }) => nextOffset > offset);
    for (const { epoch } of removed) this.#endedEpochs.add(epoch);
    this.#truncated.unshift(...removed);
    this.batches.length -= removed.length;
    this.end = offset;
  }

  /**
   * Throws a `Violation` unless the log has the promised batches and no others, and its leader epochs, producers and
   * transactions agree with them.
   * @param damaged the offsets that were damaged on disk
   * @returns the first offset that the damage has cost
   */
  async check(log: Log, damaged?: DamagedRange): Promise<number | undefined> {
    const { logStartOffset: start, localStartOffset: localStart, logEndOffset: end } = log;
    const fail = (what: string): never => {
      throw new Violation(`${what}; the log has ${start} (locally ${localStart}) to ${end}`);
    };
    if (start < this.leastStart) fail(`deleted records are back: expected a start of at least ${this.leastStart}`);
    if (end > this.end && this.mayHaveOldCopy) {
      this.batches.push(...this.#truncated.splice(0));
      this.end = this.batches.at(-1)?.nextOffset ?? 0;
    }
    if (end > this.end) fail(`foreign offsets: expected an end of at most ${this.end}`);
    if (damaged === undefined && log.damagedFrom !== undefined) fail(`false hole at ${log.damagedFrom}`);
    const served = await this.#read(log, fail);
    const mostRemoved = Math.max(this.mostStart, this.mostLocalStart);
    let firstLost = log.damagedFrom;
    this.compactedAway.clear();
    for (const batch of this.batches) {
      const { baseOffset, nextOffset } = batch;
      // An empty log may start inside a batch.
      const isRemoved = (localStart === end ? baseOffset + 1 : nextOffset) <= Math.min(localStart, mostRemoved);
      if (served.has(batch) || isRemoved || baseOffset >= Math.max(end, this.writtenTo)) continue;
      if (damaged !== undefined && nextOffset > damaged.from && baseOffset < damaged.to) {
        const isSilent = (log.damagedFrom ?? nextOffset) >= nextOffset && !this.#mayBeCompacted(batch);
        if (damaged.isReported && isSilent) fail(`silent loss: ${baseOffset} to ${nextOffset - 1}`);
        firstLost = Math.min(firstLost ?? baseOffset, baseOffset);
      } else if (damaged !== undefined && this.#isInOldHole(batch, log)) continue;
      else if (this.#mayBeCompacted(batch)) this.compactedAway.add(batch);
      else fail(`lost batch: ${baseOffset} to ${nextOffset - 1}`);
    }
    if (damaged?.isReported === true) await this.#checkCommitted(log, fail);
    if (damaged !== undefined) return firstLost;
    if (start > this.mostStart) fail(`lost head: expected a start of at most ${this.mostStart}`);
    this.endAt(end);
    await this.#checkDerived(log, served, fail);
    return undefined;
  }

  /** Checks only that each abort marker in the log has its index entry. The log may have any range of the batches. */
  async checkAborts(log: Log): Promise<void> {
    const { localStartOffset, logEndOffset } = log;
    const aborted = await abortedBetween(log.tiered, localStartOffset, logEndOffset);
    for (const batch of this.batches) {
      if (batch.kind !== 'transactional' || batch.baseOffset < this.mostStart) continue;
      const marker = this.#markerOf(batch);
      if (marker?.kind !== 'abort' || marker.baseOffset < localStartOffset || marker.baseOffset >= logEndOffset) {
        continue;
      }
      if (!isAmong(aborted, batch)) throw new Violation(`the aborted offset ${batch.baseOffset} is visible`);
    }
  }

  async #read(log: Log, fail: (what: string) => never): Promise<Set<ModelBatch>> {
    const byOffset = new Map(this.batches.map((batch) => [batch.baseOffset, batch]));
    const served = new Set<ModelBatch>();
    for (let offset = log.localStartOffset; offset < log.logEndOffset;) {
      const fetched = await log.read(offset, { maxBytes: 4096, minOneMessage: true, isolation: 'logEnd' });
      if (fetched.sizeInBytes === 0) break;
      for (const found of batches(Buffer.concat(fetched.records))) {
        offset = found.nextOffset;
        if (found.count === 0) continue;
        const batch = byOffset.get(found.baseOffset);
        const isThinned = batch !== undefined && this.wasCompacted && found.isValid() && isPartOf(found, batch);
        if (!isThinned && batch?.bytes.equals(found.bytes()) !== true) fail(`foreign batch at ${found.baseOffset}`);
        served.add(batch!);
      }
    }
    return served;
  }

  /** Checks that a `read_committed` consumer gets no transaction with the wrong outcome before it reaches a hole. */
  async #checkCommitted(log: Log, fail: (what: string) => never): Promise<void> {
    log.updateHighWatermark(log.logEndOffset);
    for (const batch of this.batches) {
      if (batch.kind !== 'transactional' || batch.baseOffset < log.localStartOffset) continue;
      const limits = { maxBytes: 1, minOneMessage: true, isolation: 'lastStable' } as const;
      const fetched = await log.read(batch.baseOffset, limits).catch(() => undefined);
      const [found] = batches(Buffer.concat(fetched?.records ?? []));
      if (found?.baseOffset !== batch.baseOffset || found.count === 0) continue;
      const isAborted = fetched!.abortedTransactions!.some(({ firstOffset }) => firstOffset <= batch.baseOffset);
      const expected = this.#outcomeOf(batch);
      if (expected !== (isAborted ? 'abort' : 'commit')) {
        fail(`wrong outcome: offset ${batch.baseOffset} had ${expected}`);
      }
    }
  }

  async #checkDerived(log: Log, served: ReadonlySet<ModelBatch>, fail: (what: string) => never): Promise<void> {
    const producers = new Map([...log.producers.entries()].map((entry) => [entry.producerId, entry]));
    const aborted = await abortedBetween(log.tiered, log.localStartOffset, log.logEndOffset);
    // A transaction that began in remote storage is decided by a local marker.
    const remote = this.batches.findLast(
      ({ kind, baseOffset }) => kind !== 'plain' && baseOffset < log.localStartOffset,
    );
    const openFrom = producers.get(0)?.currentTransactionFirstOffset ?? -1;
    // In a log without remote storage, that batch may contain the start offset, and compaction may have removed it.
    const isRemoteKept = remote?.kind === 'transactional' && !this.compactedAway.has(remote);
    for (const batch of isRemoteKept ? [remote, ...served] : served) {
      const { baseOffset, nextOffset, epoch, producerId, kind } = batch;
      const found = log.epochForOffset(nextOffset - 1);
      if (nextOffset <= this.mostStart) continue;
      if (found !== epoch && batch !== remote) {
        fail(`wrong leader epoch: offset ${baseOffset} has ${found} instead of ${epoch}`);
      }
      if (kind === 'plain' && producers.get(producerId)?.batches.at(-1)?.lastOffset !== nextOffset - 1) {
        fail(`forgotten producer: a retry of offset ${baseOffset} would be a duplicate`);
      }
      if (kind !== 'transactional') continue;
      const isOpen = openFrom >= 0 && openFrom <= baseOffset;
      const outcome = isOpen ? 'open' : isAmong(aborted, batch) ? 'abort' : 'commit';
      const expected = this.#outcomeOf(batch);
      if (outcome !== expected) fail(`wrong transaction: offset ${baseOffset} has ${outcome} instead of ${expected}`);
    }
    if (openFrom >= 0 && !this.#hasOpenTransaction) fail(`hanging transaction at offset ${openFrom}`);
  }

  /** Whether a deleted batch has returned with the start offset, behind a hole that reports its earlier damage. */
  #isInOldHole({ baseOffset, nextOffset }: ModelBatch, { damagedFrom = nextOffset }: Log): boolean {
    const wasDamaged = this.earlierDamage.some(({ from, to }) => nextOffset > from && baseOffset < to);
    return wasDamaged && damagedFrom < nextOffset && baseOffset < this.mostStart;
  }

  #mayBeCompacted({ hasSharedKey, kind }: ModelBatch): boolean {
    return this.wasCompacted && (hasSharedKey || kind !== 'plain');
  }

  #outcomeOf(batch: ModelBatch): ModelBatch['kind'] | 'open' {
    return this.#markerOf(batch)?.kind ?? 'open';
  }

  #markerOf(batch: ModelBatch): ModelBatch | undefined {
    return this.batches.find(({ kind, baseOffset }) => kind !== 'plain' && baseOffset > batch.baseOffset);
  }

  get #hasOpenTransaction(): boolean {
    return this.batches.findLast(({ kind }) => kind !== 'plain')?.kind === 'transactional';
  }
}

function isAmong(aborted: readonly AbortedTransaction[], { producerId, baseOffset }: ModelBatch): boolean {
  return aborted.some(
    (each) => each.producerId === producerId && each.firstOffset <= baseOffset && baseOffset < each.lastOffset,
  );
}

/** Whether compaction can have turned `batch` into `found`. */
function isPartOf(found: Parameters<typeof records>[0], batch: ModelBatch): boolean {
  const [original] = batches(batch.bytes);
  const values = new Map(Array.from(records(original!), ({ offset, value }) => [offset, String(value)]));
  return [...records(found)].every(({ offset, value }) => values.get(offset) === String(value));
}
