/**
 * Commits increasing offsets for a group. After a crash, the committed offset must be at least as high as the last
 * acknowledged commit.
 */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Raw } from '../../harness/raw/connection.ts';
import type { LoadState } from './partitions.ts';

const COORDINATOR_LOAD_IN_PROGRESS = 14;
const COORDINATOR_NOT_AVAILABLE = 15;
const NOT_COORDINATOR = 16;
const soon = new Set([COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE, NOT_COORDINATOR]);
const limitMs = 60_000;
const retryMs = 20;
const groupId = 'crash';
const topic = 'kept';

export class Commits {
  sent = 0;
  acknowledged = 0;

  async load(raw: Raw, { isOver, mayRefuse }: LoadState) {
    while (!isOver()) {
      const committedOffset = ++this.sent;
      const response = await raw.requestOrClosed('OffsetCommit', 8, {
        groupId,
        generationIdOrMemberEpoch: -1,
        memberId: '',
        topics: [{ name: topic, partitions: [{ partitionIndex: 0, committedOffset, committedMetadata: '' }] }],
      });
      if (response === 'closed') return;
      const { errorCode } = response.topics[0]!.partitions[0]!;
      if (errorCode === 0) this.acknowledged = committedOffset;
      else if (mayRefuse()) return;
      else throw new Error(`commit ${committedOffset} failed with error ${errorCode}`);
    }
  }

  async check(raw: Raw) {
    const response = await untilServed(() =>
      raw.request('OffsetFetch', 7, {
        groupId,
        topics: [{ name: topic, partitionIndexes: [0] }],
        requireStable: false,
      }),
    );
    const { committedOffset } = response.topics[0]!.partitions[0]!;
    // The committed offset is −1 if the group has never committed.
    const found = Math.max(committedOffset, 0);
    assert.ok(found >= this.acknowledged, `commit ${this.acknowledged} was acknowledged, ${found} is stored`);
    assert.ok(found <= this.sent, `commit ${found} is stored, ${this.sent} were sent`);
  }

  /** Creates the offsets topic, waits for the coordinator, and commits once, so that a crash has something to lose. */
  async begin(raw: Raw) {
    await untilServed(() => raw.request('FindCoordinator', 3, { key: groupId, keyType: 0 }));
    await this.check(raw);
    const before = this.acknowledged;
    await this.load(raw, { isOver: () => this.acknowledged > before, mayRefuse: () => false });
  }
}

async function untilServed<T extends { errorCode: number }>(ask: () => Promise<T>): Promise<T> {
  const deadline = Date.now() + limitMs;
  for (;;) {
    const response = await ask();
    if (response.errorCode === 0) return response;
    if (!soon.has(response.errorCode) || Date.now() > deadline) {
      throw new Error(`the coordinator returned error ${response.errorCode}`);
    }
    await sleep(retryMs);
  }
}
