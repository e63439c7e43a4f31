/**
 * Encodes and decodes __transaction_state records (Kafka's `TransactionLog`). A key is the record type (int16) and the
 * transactional ID; a value is the version (int16) and the state. A tombstone removes the ID.
 */

import { codec } from '../../../../protocol/codec.ts';
import { transactionLogKey, transactionLogValue } from '../../../../protocol/schema/records/transaction-log.ts';
import { type Decoded, versionRange } from '../../../../protocol/schema/table.ts';
import { DecodeError } from '../../../../protocol/wire/decode-error.ts';
import { Reader } from '../../../../protocol/wire/reader.ts';
import { Writer } from '../../../../protocol/wire/writer.ts';
import { withPrefix } from '../runtime/record-bytes.ts';
import type { RecordSerde } from '../runtime/shard.ts';
import { STATES, stateWithId } from './states.ts';
import type { Transaction } from './transaction.ts';

export interface TransactionRecord {
  readonly transactionalId: string;
  readonly transaction: Transaction | null;
}

const TRANSACTION_LOG = 0;
const KEY_VERSION = 0;

/** @param transactionVersion the finalized feature level, which determines the value version */
export function transactionRecordSerde(transactionVersion: () => number): RecordSerde<TransactionRecord> {
  return {
    encode({ transactionalId, transaction }) {
      const key = transactionKey(transactionalId);
      const version = transactionVersion() >= 1 ? 1 : 0;
      return { key, value: transaction === null ? null : encodeValue(transaction, version) };
    },

    decode(key, value) {
      if (key === null) throw new DecodeError('__transaction_state record has no key');
      const reader = new Reader(key);
      if (reader.int16() !== TRANSACTION_LOG) return null;
      const { transactionalId } = codec(transactionLogKey, KEY_VERSION).decode(reader);
      if (value === null) return { transactionalId, transaction: null };
      const valueReader = new Reader(value);
      const version = valueReader.int16();
      const { low, high } = versionRange(transactionLogValue.versions);
      if (version < low || version > high) return null;
      return { transactionalId, transaction: fromValue(codec(transactionLogValue, version).decode(valueReader)) };
    },
  };
}

export function transactionKey(transactionalId: string): Buffer {
  return withPrefix(TRANSACTION_LOG, transactionLogKey, KEY_VERSION, { transactionalId });
}

function encodeValue(transaction: Transaction, version: number): Buffer {
  const { state, producerId, producerEpoch, previousProducerId, nextProducerId, partitions } = transaction;
  const writer = new Writer(128);
  writer.int16(version);
  codec(transactionLogValue, version).encode(
    {
      producerId,
      producerEpoch,
      transactionTimeoutMs: transaction.timeoutMs,
      transactionStatus: STATES[state].id,
      transactionPartitions:
        state === 'EMPTY'
          ? null
          : Array.from(partitions, ([topic, partitionIds]) => ({ topic, partitionIds: [...partitionIds] })),
      transactionLastUpdateTimestampMs: transaction.updatedMs,
      transactionStartTimestampMs: transaction.startMs,
      ...(version === 0
        ? {}
        : {
            previousProducerId,
            nextProducerId,
            lastProducerEpoch: transaction.lastProducerEpoch,
            clientTransactionVersion: transaction.transactionVersion,
          }),
    },
    writer,
  );
  return writer.toBuffer();
}

function fromValue(value: Decoded<typeof transactionLogValue>): Transaction {
  const state = stateWithId(value.transactionStatus);
  if (state === undefined) throw new DecodeError(`unknown transaction state ${value.transactionStatus}`);
  return {
    state,
    producerId: value.producerId,
    producerEpoch: value.producerEpoch,
    previousProducerId: value.previousProducerId,
    nextProducerId: value.nextProducerId,
    lastProducerEpoch: value.lastProducerEpoch,
    timeoutMs: value.transactionTimeoutMs,
    partitions: new Map(
      (value.transactionPartitions ?? []).map(({ topic, partitionIds }) => [topic, new Set(partitionIds)]),
    ),
    startMs: value.transactionStartTimestampMs,
    updatedMs: value.transactionLastUpdateTimestampMs,
    transactionVersion: value.clientTransactionVersion,
  };
}
