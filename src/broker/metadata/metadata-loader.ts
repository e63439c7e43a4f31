import { DecodeError } from '../../../protocol/wire/decode-error.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import type { LoggedBatch } from '../raft/logged-batch.ts';
import type { OffsetAndEpoch } from '../raft/messages.ts';
import { KRAFT_VERSION } from './features.ts';
import { emptyImage, type ImageListener, type MetadataImage } from './image/image.ts';
import { deltaBetween, ImageBuilder } from './image/image-builder.ts';
import { decodeRecord, type MetadataRecord, UnknownRecordError } from './image/records.ts';
import { type UncleanElection, UncleanElections } from './unclean-elections.ts';

interface Waiter {
  readonly isAwaited: (image: MetadataImage) => boolean;
  readonly resolve: () => void;
  readonly reject: (failure: Error) => void;
}

export interface MetadataLoaderOptions {
  readonly clusterId: string;
  readonly logger: Logger;
  /** Called once if a record cannot be replayed or a listener fails. The image is invalid from then on. */
  readonly onFailure: (failure: Error) => void;
}

/**
 * Builds images from committed batches and passes them to listeners. Listeners run sequentially in registration order,
 * and batches committed while they run are combined into the next image. A metadata transaction (KIP-868) takes effect
 * when it ends.
 */
export class MetadataLoader {
  readonly #options: MetadataLoaderOptions;
  /** The image most recently passed to listeners. */
  #image: MetadataImage;
  /** The last image that all listeners have handled. */
  #applied: MetadataImage;
  /**
   * The builder's base image. This is `#image`, a newer image that listeners have not received yet, or an empty image
   * while a snapshot is loaded.
   */
  #base: MetadataImage;
  #builder: ImageBuilder;
  /** The records of an open transaction. */
  #transaction: MetadataRecord[] | undefined;
  #offset = -1;
  #epoch = 0;
  #controllerId = -1;
  readonly #listeners: ImageListener[] = [];
  readonly #uncleanElections = new UncleanElections();
  readonly #joining: (Omit<Waiter, 'isAwaited'> & { readonly listener: ImageListener })[] = [];
  #waiters: Waiter[] = [];
  #running = false;
  #failure: Error | undefined;

  constructor(options: MetadataLoaderOptions) {
    this.#options = options;
    this.#image = emptyImage(options.clusterId);
    this.#applied = this.#image;
    this.#base = this.#image;
    this.#builder = new ImageBuilder(this.#base);
  }

  /** The latest image passed to listeners. Some of them may still be processing it. */
  get image(): MetadataImage {
    return this.#image;
  }

  /** The last image that all listeners have handled. */
  get applied(): MetadataImage {
    return this.#applied;
  }

  /** The image of everything committed so far, even if listeners have not received it yet. */
  committedImage(): MetadataImage {
    if (this.#base.offset < this.#offset) this.#buildImage();
    return this.#base;
  }

  /** Whether a metadata transaction is open. If so, the next quorum leader must abort it. */
  get isInTransaction(): boolean {
    return this.#transaction !== undefined;
  }

  /** See `MetadataNode.uncleanElection`. */
  uncleanElection(topicId: string, partition: number, brokerId: number): UncleanElection | undefined {
    return this.#uncleanElections.find(topicId, partition, brokerId);
  }

  /** Replays a batch without notifying the listeners. */
  replay(batch: LoggedBatch): void {
    for (const control of batch.controls) {
      if (control.type === 'kraftVersion') this.#builder.setFeature(KRAFT_VERSION, control.kraftVersion);
    }
    batch.frames.forEach((frame, i) => {
      this.#replayRecord(frame, batch.baseOffset + i);
    });
    if (this.#transaction === undefined) {
      this.#offset = batch.lastOffset;
      this.#epoch = batch.epoch;
    }
  }

  /** Replaces the loader's state with the contents of a snapshot, without notifying the listeners. */
  loadSnapshot(content: readonly LoggedBatch[], { endOffset, epoch }: OffsetAndEpoch): void {
    this.#base = emptyImage(this.#options.clusterId);
    this.#builder = new ImageBuilder(this.#base);
    this.#transaction = undefined;
    for (const batch of content) this.replay(batch);
    // A snapshot has no records of the topics that were deleted.
    this.#uncleanElections.keepOnly((topicId) => this.#builder.hasEdited(topicId));
    this.#offset = endOffset - 1;
    this.#epoch = epoch;
  }

  /** Passes replayed changes to the listeners. */
  publish(): void {
    if (this.#failure === undefined) this.#run();
  }

  /** Creates the initial image. Called before any listeners are added. */
  publishLoaded(controllerId: number): void {
    this.#controllerId = controllerId;
    this.#image = this.committedImage();
    this.#handled();
  }

  /** Replays a committed batch and publishes it. */
  commit(batch: LoggedBatch, controllerId: number): void {
    if (this.#failure !== undefined) return;
    this.#controllerId = controllerId;
    try {
      this.replay(batch);
    } catch (failure) {
      this.#fail(failure, `replaying the batch at offset ${batch.baseOffset} failed`);
      return;
    }
    this.#run();
  }

  /**
   * Resolves once every listener has handled an image for which `isAwaited` returns true. Awaiting this from inside a
   * listener would deadlock.
   */
  until(isAwaited: (image: MetadataImage) => boolean): Promise<void> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    if (isAwaited(this.#applied)) return Promise.resolve();
    return new Promise((resolve, reject) => this.#waiters.push({ isAwaited, resolve, reject }));
  }

  /** Resolves when `listener` has processed the current image, and rejects if the loader fails before that. */
  addListener(listener: ImageListener): Promise<void> {
    const joined = new Promise<void>((resolve, reject) => {
      if (this.#failure === undefined) this.#joining.push({ listener, resolve, reject });
      else reject(this.#failure);
    });
    // Callers need not await the result, because `onFailure` reports the failure too.
    joined.catch(() => {});
    this.#run();
    return joined;
  }

  #replayRecord(frame: Buffer, offset: number): void {
    let record: MetadataRecord;
    try {
      record = decodeRecord(frame);
    } catch (failure) {
      if (failure instanceof UnknownRecordError) {
        this.#options.logger.warn(
          { offset, recordType: failure.recordType },
          'skipped a metadata record of unknown type',
        );
        return;
      }
      if (!(failure instanceof DecodeError)) throw failure;
      throw new Error(`the metadata record at offset ${offset} cannot be read: ${failure.message}`, { cause: failure });
    }

    switch (record.type) {
      case 'BeginTransactionRecord':
        this.#transaction = [];
        break;
      case 'AbortTransactionRecord':
        this.#transaction = undefined;
        break;
      case 'EndTransactionRecord':
        for (const each of this.#transaction ?? []) this.#apply(each);
        this.#transaction = undefined;
        break;
      default:
        if (this.#transaction === undefined) this.#apply(record);
        else this.#transaction.push(record);
    }
  }

  #apply(record: MetadataRecord): void {
    if (record.type !== 'PartitionChangeRecord') {
      this.#builder.replay(record);
      if (record.type === 'RemoveTopicRecord') this.#uncleanElections.forget(record.value.topicId);
      return;
    }
    const { topicId, partitionId } = record.value;
    const before = this.#builder.partition(topicId, partitionId);
    this.#builder.replay(record);
    this.#uncleanElections.noteChange(record.value, before!, this.#builder.partition(topicId, partitionId)!);
  }

  #run(): void {
    if (this.#running || this.#failure !== undefined) return;
    this.#running = true;
    void this.#publishAll();
  }

  async #publishAll(): Promise<void> {
    try {
      while (this.#image.offset < this.#offset || this.#joining.length > 0) {
        if (this.#image.offset < this.#offset) {
          const { image, delta } = this.#nextImage();
          for (const listener of this.#listeners) await listener(image, delta);
          this.#handled();
        }
        for (let next = this.#joining[0]; next !== undefined; next = this.#joining[0]) {
          const image = this.#image;
          await next.listener(image, deltaBetween(emptyImage(image.clusterId), image));
          this.#joining.shift();
          this.#listeners.push(next.listener);
          next.resolve();
          // Publish any batches committed in the meantime before adding the next listener.
          if (image.offset < this.#offset) break;
        }
      }
      this.#running = false;
    } catch (failure) {
      this.#running = false;
      this.#fail(failure, 'a metadata listener failed');
    }
  }

  #nextImage(): ReturnType<ImageBuilder['build']> {
    const before = this.#image;
    const isNext = this.#base === before;
    const built = this.#base.offset < this.#offset ? this.#buildImage() : undefined;
    this.#image = this.#base;
    const delta = isNext && built !== undefined ? built.delta : deltaBetween(before, this.#image);
    return { image: this.#image, delta };
  }

  #buildImage(): ReturnType<ImageBuilder['build']> {
    const built = this.#builder.build({
      offset: this.#offset,
      epoch: this.#epoch,
      controllerId: this.#controllerId,
    });
    this.#base = built.image;
    this.#builder = new ImageBuilder(this.#base);
    return built;
  }

  #handled(): void {
    const image = this.#image;
    this.#applied = image;
    if (this.#waiters.length === 0) return;
    const waiters = this.#waiters;
    this.#waiters = [];
    for (const waiter of waiters) {
      if (waiter.isAwaited(image)) waiter.resolve();
      else this.#waiters.push(waiter);
    }
  }

  #fail(failure: unknown, what: string): void {
    const failed = new Error(what, { cause: failure });
    this.#failure = failed;
    this.#options.logger.error({ err: failure }, what);
    for (const { reject } of [...this.#waiters, ...this.#joining.splice(0)]) reject(failed);
    this.#waiters = [];
    this.#options.onFailure(failed);
  }
}
