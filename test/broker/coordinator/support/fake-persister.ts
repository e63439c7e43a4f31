import type { Persister, SharePartitionKey, StateSummary } from '../../../../src/broker/coordinator/share/persister.ts';

/** Records the calls that a group coordinator makes to the share coordinators. */
export class FakePersister implements Persister {
  /**
   * The calls made so far, each formatted as "initialize TOPIC-PARTITION in STATE_EPOCH at START_OFFSET" or "delete
   * TOPIC-PARTITION".
   */
  readonly calls: string[] = [];
  /** A hook that runs on every call to the persister. Tests replace it to delay a call or make it fail. */
  response: (key: SharePartitionKey) => Promise<void> = async () => {};

  initialize(key: SharePartitionKey, stateEpoch: number, startOffset: number): Promise<void> {
    this.calls.push(`initialize ${key.topicId}-${key.partition} in ${stateEpoch} at ${startOffset}`);
    return this.response(key);
  }

  delete(key: SharePartitionKey): Promise<void> {
    this.calls.push(`delete ${key.topicId}-${key.partition}`);
    return this.response(key);
  }

  async readSummary(_key: SharePartitionKey): Promise<StateSummary> {
    return { stateEpoch: 0, leaderEpoch: 0, startOffset: -1, deliveryCompleteCount: -1 };
  }

  read = unexpected;
  write = unexpected;
}

function unexpected(): never {
  throw new Error('a group coordinator does not call this');
}
