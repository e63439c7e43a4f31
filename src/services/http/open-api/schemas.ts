/**
 * JSON Schemas that validate requests, generate the OpenAPI document, and provide types for the routes and the console
 * (`FromSchema`). Schema modules may therefore import only each other.
 */
import {
  bytes,
  closedObject,
  headersByKey,
  MAX_INT32,
  MAX_OFFSET,
  partition,
  timestamp,
} from '../../records/messages/record-schemas.ts';

export { bytes, closedObject, partition, record, valueFormat } from '../../records/messages/record-schemas.ts';

/** An object schema with these required properties, and those in `optional`. */
export function objectOf<const Properties extends object, const Optional extends object = object>(
  required: Properties,
  optional?: Optional,
) {
  const properties = { ...required, ...optional } as Properties & Optional;
  return { type: 'object', properties, required: Object.keys(required) as (keyof Properties)[] } as const;
}

/** A `closedObject` with examples for the API page. */
export function requestBody<const Required extends readonly string[], const Properties extends object>(
  required: Required,
  examples: readonly object[],
  properties: Properties,
) {
  return { ...closedObject(required, properties), examples };
}

/** An array of such objects. */
export function listOf<const Properties extends object, const Optional extends object = object>(
  required: Properties,
  optional?: Optional,
) {
  return { type: 'array', items: objectOf(required, optional) } as const;
}

export const topicName = {
  type: 'string',
  minLength: 1,
  maxLength: 249,
  pattern: '^[a-zA-Z0-9._-]+$',
  description: 'The name of a topic',
} as const;

export const groupId = { type: 'string', minLength: 1, maxLength: 249, description: 'A consumer group' } as const;

export const partitionList = {
  type: 'string',
  pattern: '^[0-9]{1,10}(,[0-9]{1,10})*$',
  description: 'A comma-separated list of the partitions to read',
} as const;
export const offset = { type: 'integer', minimum: 0, maximum: MAX_OFFSET } as const;

/** The position at which a reader starts; see `startOf`. */
export const startOffset = {
  type: 'string',
  // Limit the length, because clients send this value back in the Last-Event-ID header, and headers are limited in
  // size.
  maxLength: 12_288,
  pattern: '^(earliest|latest|[0-9]{1,16}|[0-9]{1,10}:[0-9]{1,16}(,[0-9]{1,10}:[0-9]{1,16})*(@[A-Za-z0-9_-]{1,22})?)$',
  description:
    'earliest, latest, a single offset (if there is only one partition), comma-separated partition:offset pairs, or an event ID',
} as const;

export const offsetTopicId = {
  type: 'string',
  maxLength: 22,
  description:
    'The ID of the topic that `offset` refers to. If the topic has been re-created since, the request fails with 416',
} as const;

export const oversized = {
  type: 'string',
  enum: ['fail', 'skip'],
  default: 'fail',
  description:
    'Whether a message above `http.consume.max.record.bytes` fails with 413, or is skipped and reported as `oversized`',
} as const;

export const isolation = {
  type: 'string',
  enum: ['read_uncommitted', 'read_committed'],
  default: 'read_committed',
  description: 'Whether to exclude messages from open and aborted transactions',
} as const;

export const decode = {
  type: 'boolean',
  default: false,
  description: 'Whether to convert schema-encoded keys and values to JSON, using the schema registry',
} as const;

const schemaProperties = {
  id: { type: 'integer', minimum: 1, maximum: MAX_INT32 },
  subject: { type: 'string', minLength: 1 },
  version: { type: 'integer', minimum: 1, maximum: MAX_INT32 },
  message: {
    type: 'string',
    description: 'The message type to use from a Protobuf schema. Default: the first message type in the schema',
  },
  plain: {
    type: 'boolean',
    description: 'Whether the data has no schema ID. Default: true if a plain schema is saved for the topic',
  },
  framing: {
    type: 'string',
    enum: ['single-object', 'length-prefix', 'none'],
    description: "What precedes data without a schema ID. Default: the framing of the topic's plain schema, or none",
  },
} as const;

/** Selects the registry schema used to encode JSON. */
export const schemaChoice = {
  type: 'object',
  description: 'The registry schema used to encode the JSON: an ID, or a subject and a version (default: latest)',
  properties: {
    ...schemaProperties,
    auto: {
      type: 'boolean',
      description: "Uses the topic's plain schema, or else the subject TOPIC-key or TOPIC-value, or else no schema",
    },
  },
  minProperties: 1,
  additionalProperties: false,
} as const;

const usedSchema = {
  type: 'object',
  description: 'The schema of the key or value. A message has it only if `decode` is set',
  properties: { ...schemaProperties, type: { type: 'string', description: 'AVRO, JSON or PROTOBUF' } },
  required: ['id', 'type', 'subject', 'version'],
} as const;

const previewProperties = {
  keySchema: usedSchema,
  valueSchema: usedSchema,
  partition: { ...partition, description: 'Absent if any partition may be chosen, or the key does not fit its schema' },
} as const;

export const scheduleId = {
  type: 'string',
  pattern: '^[a-zA-Z0-9._-]{1,249}:[0-9]{1,9}:[0-9]{1,15}$',
  description: 'Identifies a delayed record',
} as const;

export const written = {
  type: 'object',
  properties: {
    partition,
    outcome: {
      type: 'string',
      enum: ['written', 'rejected', 'unknown'],
      description:
        'A `rejected` record was not written. An `unknown` one may have been: repeat the request with the same `Idempotency-Key`',
    },
    offset: {
      ...offset,
      description: 'The offset of a written record. Absent if the record is scheduled for later delivery',
    },
    scheduleId,
    timestamp,
    error: { type: 'string', description: 'The Kafka error, unless the outcome is `written`' },
    errorCode: { type: 'integer' },
    detail: { type: 'string' },
  },
  required: ['partition', 'outcome'],
} as const;

export const writtenOffsets = objectOf({ offsets: { type: 'array', items: written } });

/** A preview has no offsets, and only a preview has the other properties. */
export const producedOrPreview = objectOf(writtenOffsets.properties, previewProperties);

export const problemSchema = {
  ...objectOf({
    type: { type: 'string' },
    title: { type: 'string' },
    status: { type: 'integer' },
    detail: { type: 'string' },
    error: { type: 'string', examples: ['UNKNOWN_TOPIC_OR_PARTITION'] },
    errorCode: { type: 'integer' },
  }),
  description: 'An RFC 9457 problem details object that includes the Kafka error name and code',
} as const;

/** The problem details of `POST /produce`. */
export const produceProblem = { ...problemSchema, ...objectOf(problemSchema.properties, writtenOffsets.properties) };

export const plainMessage = objectOf({
  topic: topicName,
  partition,
  offset,
  timestamp,
  key: bytes,
  value: bytes,
  headers: {
    ...headersByKey,
    description: 'Header values by key. The value is a list if the key occurs more than once',
  },
});

export const message = objectOf(plainMessage.properties, {
  keySchema: usedSchema,
  valueSchema: usedSchema,
  decodeError: {
    type: 'string',
    description: 'Why `decode` has left a key or value that has a schema as it is stored',
  },
});

/** Describes the error responses of an operation. */
export function failuresWith<const Schema extends object>(schema: Schema) {
  const content = { 'application/problem+json': { schema } };
  return {
    '4XX': { description: 'A client error, as problem details', content },
    '5XX': { description: 'A server error, as problem details', content },
  } as const;
}

/** Errors that every operation may return. */
export const failures = failuresWith(problemSchema);

/** Builds the options for a documented route, adding the standard error responses unless it has its own. */
export function documented<const Schema extends { readonly response: object }>(schema: Schema) {
  return { schema: { ...schema, response: { ...failures, ...schema.response } } };
}
