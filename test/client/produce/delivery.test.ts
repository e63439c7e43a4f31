import { expect, test } from 'vitest';
import { ErrorCode, KafkaError } from '../../../protocol/errors.ts';
import { toRecord } from '../../../src/client/messages.ts';
import { type BatchResponse, Delivery, type PartitionBatch } from '../../../src/client/produce/delivery.ts';

/** A record size so large that two such records do not fit in one batch. */
const LARGE_BYTES = 400 * 1024;

test('a batch whose outcome is unknown is retried before any later batch, whatever errors occur afterwards', async () => {
  const placed = ['a', 'b'].map((letter) => ({
    partition: 0,
    record: toRecord({ value: letter.repeat(LARGE_BYTES) }, 0),
  }));
  const delivery = new Delivery('t', placed);
  const sent: string[] = [];
  const answering =
    (error: keyof typeof ErrorCode) =>
    async (batches: readonly PartitionBatch[]): Promise<Map<number, BatchResponse>> => {
      for (const { records } of batches) sent.push(records.map(({ value }) => value?.toString('utf8', 0, 1)).join(''));
      return new Map([[0, { errorCode: ErrorCode[error], baseOffset: sent.length, logAppendTimeMs: -1 }]]);
    };
  for (const error of ['REQUEST_TIMED_OUT', 'NOT_ENOUGH_REPLICAS', 'MESSAGE_TOO_LARGE'] as const) {
    const outcomes = await delivery.send(answering(error));
    const errorOfUnsent = error === 'MESSAGE_TOO_LARGE' ? 'OPERATION_NOT_ATTEMPTED' : error;
    expect(outcomes.map((outcome) => outcome.error?.error)).toEqual([error, errorOfUnsent]);
    expect(outcomes.map((outcome) => outcome.mayBeWritten)).toEqual([true, undefined]);
    expect(delivery.isUnsettled).toBe(true);
  }
  expect(sent).toEqual(['a', 'a', 'a']);
  const outcomes = await delivery.send(answering('NONE'));
  expect(outcomes).toMatchObject([
    { offset: 4, error: null },
    { offset: 5, error: null },
  ]);
  expect(sent).toEqual(['a', 'a', 'a', 'a', 'b']);
  expect(delivery.isUnsettled).toBe(false);
});

test('after a disconnect, only unacknowledged batches are resent', async () => {
  const placed = ['a', 'b', 'c'].map((letter) => ({
    partition: 0,
    record: toRecord({ value: letter.repeat(LARGE_BYTES) }, 0),
  }));
  const delivery = new Delivery('t', placed);
  const sent: string[] = [];
  const ended = new KafkaError('NETWORK_EXCEPTION', 'the connection was closed');
  const send = async ([batch]: readonly PartitionBatch[]): Promise<Map<number, BatchResponse>> => {
    sent.push(String(batch!.records[0]!.value?.toString('utf8', 0, 1)));
    if (sent.length === 2) throw ended;
    return new Map([[0, { errorCode: ErrorCode.NONE, baseOffset: sent.length, logAppendTimeMs: -1 }]]);
  };
  expect((await delivery.send(send)).map(({ error }) => error)).toEqual([null, ended, ended]);
  expect(delivery.isUnsettled).toBe(true);
  expect((await delivery.send(send)).map(({ offset }) => offset)).toEqual([1, 3, 4]);
  expect(sent).toEqual(['a', 'b', 'b', 'c']);
  expect(delivery.isUnsettled).toBe(false);
});

test('a batch whose outcome is unknown is split if it turns out to be too large for the topic', async () => {
  const placed = ['a', 'b'].map((value) => ({ partition: 0, record: toRecord({ value }, 0) }));
  const delivery = new Delivery('t', placed);
  const errors = ['NOT_LEADER_OR_FOLLOWER', 'MESSAGE_TOO_LARGE', 'NONE', 'NONE'] as const;
  const sent: string[] = [];
  const send = async ([batch]: readonly PartitionBatch[]): Promise<Map<number, BatchResponse>> => {
    const errorCode = ErrorCode[errors[sent.length]!];
    sent.push(batch!.records.map(({ value }) => String(value)).join(''));
    return new Map([[0, { errorCode, baseOffset: sent.length, logAppendTimeMs: -1 }]]);
  };
  await delivery.send(send);
  expect((await delivery.send(send)).map(({ error }) => error)).toEqual([null, null]);
  expect(sent).toEqual(['ab', 'ab', 'a', 'b']);
});
