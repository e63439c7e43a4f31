/**
 * Message IDs are random, so that they cannot be guessed, and so that a restored or promoted cluster does not issue the
 * IDs of its predecessor again (ADR 0098).
 */
import { createHash } from 'node:crypto';
import type { Random } from '../../common/platform/random.ts';
import type { MessageIndex } from './message-index.ts';
import type { TargetKey } from './records.ts';

/** All IDs have the same number of digits. */
const FIRST_ID = 10 ** 14;
/** Clients accept 15 digits. The margin leaves room for the consecutive IDs of a batch. */
const ID_COUNT = BigInt(10 ** 15 - FIRST_ID - 10 ** 9);

function idFrom(bytes: Buffer): number {
  return FIRST_ID + Number(bytes.readBigUInt64BE() % ID_COUNT);
}

/** Returns the first of `count` consecutive IDs that are not in use. */
export function newIds(random: Pick<Random, 'bytes'>, index: MessageIndex, count: number): number {
  for (;;) {
    const first = idFrom(random.bytes(8));
    let id = first;
    while (id < first + count && index.get(id) === undefined) id++;
    if (id === first + count) return first;
  }
}

/**
 * The ID under which a copied message is stored. It cannot be the original ID, because one message may be copied to
 * several topics that share a scheduler partition. It is deterministic, which makes copying idempotent.
 */
export function idOfCopy({ topicId, partition }: TargetKey, originalId: number): number {
  return idFrom(createHash('sha256').update(`${topicId}:${partition}:${originalId}`).digest());
}

/** The ID of a job's retry. It follows from the job's position, so that a new leader can look for the retry. */
export function idOfRetry(position: string): number {
  return idFrom(createHash('sha256').update(position).digest());
}
