import { KafkaError } from '../../../protocol/errors.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import type { KRaftNode } from '../raft/kraft-node.ts';
import type { LoggedBatch } from '../raft/logged-batch.ts';
import type { OffsetAndEpoch } from '../raft/messages.ts';
import type { RaftListener } from '../raft/raft-listener.ts';
import { METADATA_VERSION } from './features.ts';
import { MetadataLoader } from './metadata-loader.ts';
import type { QuorumController } from './quorum-controller.ts';
import type { SnapshotGenerator } from './snapshot-generator.ts';

export interface QuorumListenerOptions {
  readonly clusterId: string;
  readonly logger: Logger;
  /** A new cluster's bootstrap records. */
  readonly bootstrap: () => readonly Buffer[];
  /** Called once if the metadata log can no longer be written or replayed after it was loaded. */
  readonly onFatal: (failure: Error) => void;
}

export interface QuorumParts {
  readonly raft: Pick<KRaftNode, 'leaderId'>;
  readonly controller: QuorumController;
  readonly generator: SnapshotGenerator;
}

/**
 * Forwards committed batches to the loader and leadership changes to the controller. During loading, records are only
 * replayed; publishing starts once the first image is complete.
 */
export class QuorumListener implements RaftListener {
  readonly loader: MetadataLoader;
  /** Resolves once this node's metadata image includes everything that was committed before the node started. */
  readonly loaded: Promise<void>;
  readonly #options: QuorumListenerOptions;
  readonly #leaderCallbacks: (() => void)[] = [];
  #parts!: QuorumParts;
  #state: 'loading' | 'publishing' | 'loaded' | 'failed' = 'loading';
  readonly #loaded = Promise.withResolvers<void>();

  constructor(options: QuorumListenerOptions) {
    this.#options = options;
    const { clusterId, logger } = options;
    this.loader = new MetadataLoader({ clusterId, logger, onFailure: (failure) => this.fail(failure) });
    this.loaded = this.#loaded.promise;
    this.loaded.catch(() => {});
  }

  /** Connects the listener to the quorum and controller. Call it before any batch is delivered. */
  connect(parts: QuorumParts): void {
    this.#parts = parts;
  }

  onControllerChange(callback: () => void): void {
    this.#leaderCallbacks.push(callback);
  }

  onCommitted(batch: LoggedBatch): void {
    this.#parts.generator.replayed(batch);
    if (this.#state === 'loading') this.loader.replay(batch);
    else this.loader.commit(batch, this.#parts.raft.leaderId);
  }

  onSnapshot(content: readonly LoggedBatch[], id: OffsetAndEpoch): void {
    this.loader.loadSnapshot(content, id);
    if (this.#state !== 'loading') this.loader.publish();
  }

  onCaughtUp(): void {
    // In a new cluster, the metadata is complete only after the first controller has written metadata.version.
    if (this.#state === 'loaded' || this.#isNewCluster()) return;
    this.#beginPublishing();
    this.#finishLoading();
  }

  onLeader(): void {
    this.#beginPublishing();
    const bootstrap = this.#isNewCluster() ? this.#options.bootstrap() : [];
    this.#parts.controller.activate(bootstrap).then(
      () => this.#finishLoading(),
      (failure: Error) => {
        // NOT_CONTROLLER is not a failure here. It means that a new election took place during activation, and was won
        // either by another node or by this node again.
        if (failure instanceof KafkaError && failure.error === 'NOT_CONTROLLER') return;
        this.#loaded.reject(failure);
        this.#options.logger.error({ err: failure }, 'activating this controller failed');
      },
    );
  }

  onLeaderLost(): void {
    this.#parts.controller.revert();
  }

  onLeaderChange(): void {
    for (const callback of this.#leaderCallbacks) callback();
  }

  /** Called when the log or the loader fails. */
  fail(failure: Error): void {
    this.#parts.controller.revert();
    this.#loaded.reject(failure);
    if (this.#state === 'loaded') this.#options.onFatal(failure);
    this.#state = 'failed';
  }

  /** Rejects `loaded` if it is still pending. */
  close(): void {
    this.#loaded.reject(new Error('the node was closed before its metadata was loaded'));
  }

  #isNewCluster(): boolean {
    return !this.loader.committedImage().features.has(METADATA_VERSION);
  }

  #beginPublishing(): void {
    if (this.#state !== 'loading') return;
    this.#state = 'publishing';
    const { raft, generator, controller } = this.#parts;
    this.loader.publishLoaded(raft.leaderId);
    void this.loader.addListener((image) => {
      generator.published(image);
      controller.published(image);
    });
  }

  #finishLoading(): void {
    if (this.#state !== 'publishing') return;
    this.#state = 'loaded';
    this.#loaded.resolve();
  }
}
