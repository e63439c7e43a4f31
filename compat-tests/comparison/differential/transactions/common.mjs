/** Helpers shared by the transaction scenarios. */
import { buildBatch } from 'samsa-kafka/protocol';

export const ZERO = 'AAAAAAAAAAAAAAAAAAAAAA';
export const NOW = Date.now();
export const TOPIC = 'ledger';
export const versions = (from, to) => Array.from({ length: to - from + 1 }, (_, i) => from + i);

export function batchOf({ producerId, producerEpoch, baseSequence = 0 }) {
  const options = producerId === undefined ? {} : { isTransactional: true, producerId, producerEpoch, baseSequence };
  return buildBatch([{ timestamp: NOW, key: null, value: Buffer.from('v') }], options);
}

export function described(ask, when, transactionalIds) {
  return ask(`txn: described ${when}`, 'DescribeTransactions', 0, { transactionalIds });
}

export function producers(ask, when, topics) {
  return ask(`txn: producers ${when}`, 'DescribeProducers', 0, { topics });
}
