/** The options of the embedded API's methods, each with the function that validates it. */
import type { Start } from '../client/consume/start.ts';
import { PARTITIONER_NAMES } from '../client/produce/partitioner.ts';
import { FRAMINGS } from '../client/schemas/framings.ts';
import { amountOf, booleanOf, fieldsOf, integerOf, oneOf, stringOf } from './read-options.ts';

const schemaOf = fieldsOf({
  id: integerOf,
  subject: stringOf,
  version: integerOf,
  message: stringOf,
  plain: booleanOf,
  framing: oneOf(FRAMINGS),
  schema: (_name, given) => (typeof given === 'string' ? given : JSON.stringify(given)),
  schemaType: oneOf(['AVRO', 'JSON', 'PROTOBUF']),
});

export const PRODUCE_OPTIONS = {
  acks: oneOf([-1, 1]),
  timeoutMs: amountOf,
  compression: oneOf(['none', 'gzip', 'snappy', 'lz4', 'zstd']),
  partitioner: oneOf(PARTITIONER_NAMES),
  allowAutoTopicCreation: booleanOf,
  keySchema: schemaOf,
  valueSchema: schemaOf,
};

const isolationOf = oneOf(['read_committed', 'read_uncommitted']);

function startOf(name: string, given: unknown): Start {
  if (given === 'earliest' || given === 'latest') return { kind: given };
  return { kind: 'exact', offset: integerOf(name, given, "'earliest', 'latest' or ") };
}

export const CONSUME_OPTIONS = {
  partition: integerOf,
  offset: startOf,
  maxMessages: amountOf,
  maxWaitMs: amountOf,
  isolation: isolationOf,
  decode: booleanOf,
};

export const STREAM_OPTIONS = {
  partition: integerOf,
  offset: startOf,
  isolation: isolationOf,
  decode: booleanOf,
  // `AbortSignal.any` validates it.
  signal: (_name: string, given: unknown) => given as AbortSignal,
};

export const WAIT_OPTIONS = { timeout: amountOf, interval: amountOf };

export const CONTROL_OPTIONS = { timeout: amountOf, wait: booleanOf };

export const REDELIVER_OPTIONS = { topic: stringOf, partition: integerOf, offset: integerOf, ...CONTROL_OPTIONS };

export const TRACE_OPTIONS = {
  after: integerOf,
  clientId: stringOf,
  topic: stringOf,
  groupId: stringOf,
  api: stringOf,
  skipsIdle: booleanOf,
};
