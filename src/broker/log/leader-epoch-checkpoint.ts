import { formatEpochs } from './directories/checkpoint-file.ts';
import { LEADER_EPOCH_CHECKPOINT } from './directories/file-names.ts';
import type { LeaderEpochs } from './leader-epochs.ts';
import type { LogStorage } from './segments/segment-files.ts';

/** Persists a log's leader epochs in its `leader-epoch-checkpoint` file. */
export class LeaderEpochCheckpoint {
  readonly #epochs: LeaderEpochs;
  readonly #storage: LogStorage;
  /** The current contents of the file. */
  #written: string;
  /** The last `LeaderEpochs.version` that was fully persisted. */
  #writtenVersion = -1;

  /** @param isDirty whether the epochs in memory differ from those in the checkpoint file */
  constructor(epochs: LeaderEpochs, storage: LogStorage, isDirty: boolean) {
    this.#epochs = epochs;
    this.#storage = storage;
    this.#written = isDirty ? '' : formatEpochs(epochs.entries);
  }

  /**
   * Returns the text to write, or undefined if the file is up to date. Epochs without records are omitted, because
   * startup discards them anyway and including them would make shutdown rewrite every log's file.
   */
  pending(logEndOffset: number): string | undefined {
    const { version, entries } = this.#epochs;
    if (version === this.#writtenVersion) return undefined;
    const lasting = entries.filter(({ startOffset }) => startOffset < logEndOffset);
    const text = formatEpochs(lasting);
    if (text !== this.#written) return text;
    if (lasting.length === entries.length) this.#writtenVersion = version;
    return undefined;
  }

  /**
   * Writes the checkpoint file if it is out of date.
   * @param replace the function that writes the file; by default, the write is flushed to disk
   */
  async write(
    logEndOffset: number,
    replace = (path: string, text: string) => this.#storage.fs.replaceFile(path, text),
  ): Promise<void> {
    const text = this.pending(logEndOffset);
    if (text === undefined) return;
    await replace(`${this.#storage.directory}/${LEADER_EPOCH_CHECKPOINT}`, text);
    this.#written = text;
  }
}
