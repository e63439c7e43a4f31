/** Helpers shared by the transaction scenarios. */
import { type BatchOptions, buildBatch } from 'samsa-kafka/protocol';
import type { Requester, RequestOf } from '../../../harness/raw/connection.ts';
import type { RawProducer } from '../../../harness/raw/producer.ts';
import type { Ask, Target } from '../target.ts';

export interface Context extends Pick<Target, 'ask' | 'note'> {
  /** Sends a request whose response is not compared. */
  readonly request: Requester;
  /** Initializes a producer twice so that it is at epoch 1. Scenarios can then use epoch 0 as a stale epoch. */
  start(transactionalId: string, options?: { timeoutMs: number }): Promise<RawProducer>;
  /** Waits for the markers of a transaction, and resolves with its state. */
  settled(transactionalId: string): Promise<string>;
}

export type Identity = RawProducer['identity'];

export const ZERO = 'AAAAAAAAAAAAAAAAAAAAAA';
export const NOW = Date.now();
export const TOPIC = 'ledger';
export const versions = (from: number, to: number) => Array.from({ length: to - from + 1 }, (_, i) => from + i);

export function batchOf({ producerId, producerEpoch = -1, baseSequence = 0 }: BatchOptions) {
  const options = producerId === undefined ? {} : { isTransactional: true, producerId, producerEpoch, baseSequence };
  return buildBatch([{ timestamp: NOW, key: null, value: Buffer.from('v') }], options);
}

export function described(ask: Ask, when: string, transactionalIds: string[]) {
  return ask(`txn: described ${when}`, 'DescribeTransactions', 0, { transactionalIds });
}

export function producers(ask: Ask, when: string, topics: RequestOf<'DescribeProducers'>['topics']) {
  return ask(`txn: producers ${when}`, 'DescribeProducers', 0, { topics });
}
