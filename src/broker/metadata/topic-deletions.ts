import { KafkaError } from '../../../protocol/errors.ts';
import { Mutex } from '../../common/async/mutex.ts';
import { readBatch } from '../raft/logged-batch.ts';
import type { RaftLog } from '../raft/raft-log.ts';
import { readLog } from '../raft/replay.ts';
import { decodeRecord, UnknownRecordError } from './image/records.ts';

/**
 * Tells a deleted topic from one that the metadata has lost. Images and snapshots show no difference, so this searches
 * the metadata log, which keeps a deletion until `metadata.max.retention.ms` or `metadata.max.retention.bytes`.
 */
export class TopicDeletions {
  readonly #log: RaftLog;
  readonly #topicIds = new Set<string>();
  readonly #searching = new Mutex();
  #nextOffset = 0;

  constructor(log: RaftLog) {
    this.#log = log;
  }

  /** Whether the log has the topic's deletion below `endOffset`, which must be committed. */
  async has(topicId: string, endOffset: number): Promise<boolean> {
    await this.#searching
      .run(() => this.#search(endOffset))
      .catch((error: unknown) => {
        // Old records may be corrupt, or be removed during the search. Their deletions then count as unknown.
        if (!(error instanceof KafkaError)) throw error;
      });
    return this.#topicIds.has(topicId);
  }

  async #search(endOffset: number): Promise<void> {
    for await (const view of readLog(this.#log, Math.max(this.#nextOffset, this.#log.logStartOffset), endOffset)) {
      for (const frame of readBatch(view).frames) this.#note(frame);
      this.#nextOffset = view.nextOffset;
    }
  }

  #note(frame: Buffer): void {
    try {
      const record = decodeRecord(frame);
      if (record.type === 'RemoveTopicRecord') this.#topicIds.add(record.value.topicId);
    } catch (error) {
      if (!(error instanceof UnknownRecordError)) throw error;
    }
  }
}
