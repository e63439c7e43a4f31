import { formatPartitionMetadata, PARTITION_METADATA } from './directories/file-names.ts';
import type { LogStorage } from './segments/segment-files.ts';

/** Stores a log's topic ID in its `partition.metadata` file. This corresponds to Kafka's `PartitionMetadataFile`. */
export class PartitionMetadataFile {
  readonly #storage: LogStorage;
  #topicId: string;
  #isSynced: boolean;
  readonly #isNew: boolean;

  /**
   * @param isSynced whether the file is known to be durable
   * @param isNew whether this process wrote the file
   */
  constructor(storage: LogStorage, topicId: string, isSynced: boolean, isNew: boolean) {
    this.#isNew = isNew;
    this.#storage = storage;
    this.#topicId = topicId;
    this.#isSynced = isSynced;
  }

  get topicId(): string {
    return this.#topicId;
  }

  get isSynced(): boolean {
    return this.#isSynced;
  }

  get #path(): string {
    return `${this.#storage.directory}/${PARTITION_METADATA}`;
  }

  async assign(topicId: string): Promise<void> {
    this.#topicId = topicId;
    await this.#storage.fs.writeFile(this.#path, formatPartitionMetadata(topicId), { sync: true });
  }

  /**
   * Flushes the topic ID file. It must be durable before the first record is written, so that the records of a deleted
   * topic are never attributed to a new topic with the same name.
   */
  async sync(): Promise<void> {
    if (this.#isSynced) return;
    this.#isSynced = true;
    const { fs } = this.#storage;
    if (!(await fs.exists(this.#path))) return;
    const file = await fs.open(this.#path);
    try {
      // Write the file again, because a failed flush in an earlier process may have marked its page as clean.
      if (!this.#isNew) await file.write([await fs.readFile(this.#path)], 0);
      await file.sync();
    } finally {
      await file.close();
    }
  }
}
