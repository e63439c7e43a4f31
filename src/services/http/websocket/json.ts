/** The default WebSocket subprotocol, in which each frame is one JSON object. */

import { KafkaError, toKafkaError } from '../../../../protocol/errors.ts';
import { isJsonValue, type ValueFormat } from '../json-values.ts';
import { converted, messageText } from '../message-texts.ts';
import { type JsonRecord, toJsonOutcome, toMessage } from '../messages.ts';
import { formatOffsets, parseOffsets } from '../offset-vector.ts';
import { record } from '../open-api/schemas.ts';
import { InvalidJsonRequest, parseRequestJson } from '../request-json.ts';
import { Schemas } from '../schemas.ts';
import { MAX_PERMITS, type Wire } from './wire.ts';

type JsonConsumerFrame =
  | { readonly type: 'permit'; readonly count: number }
  | { readonly type: 'ack' | 'nack'; readonly id: string };

const readRecord = frameReader<JsonRecord & { readonly id?: string | number }>({
  ...record,
  properties: { id: { type: ['string', 'integer'] }, ...record.properties },
});

const readConsumer = frameReader<JsonConsumerFrame>({
  type: 'object',
  properties: { type: { enum: ['permit', 'ack', 'nack'] } },
  required: ['type'],
  // Select the schema by `type`, so that validation errors refer to the intended frame type.
  discriminator: { propertyName: 'type' },
  oneOf: [
    {
      properties: { type: { const: 'permit' }, count: { type: 'integer', minimum: 1, maximum: MAX_PERMITS } },
      required: ['type', 'count'],
      additionalProperties: false,
    },
    {
      properties: { type: { enum: ['ack', 'nack'] }, id: { type: 'string', pattern: '^[0-9]{1,10}:[0-9]{1,16}$' } },
      required: ['type', 'id'],
      additionalProperties: false,
    },
  ],
});

/**
 * Creates the JSON subprotocol.
 * @param format how keys and values are rendered
 */
export function jsonWire(format: ValueFormat = 'text'): Wire {
  return {
    readRecord(data, isBinary) {
      let id: string | number | undefined;
      try {
        const { id: given, ...record } = readRecord(data, isBinary);
        id = given;
        return { id, message: toMessage(record) };
      } catch (failure) {
        return { id, message: toKafkaError(failure) };
      }
    },
    readConsumer(data, isBinary) {
      const frame = readConsumer(data, isBinary);
      if (frame.type === 'permit') return frame;
      const [[partition, offset] = [-1, -1]] = parseOffsets(frame.id);
      return { type: frame.type, partition, offset };
    },
    written: (id, outcome) => JSON.stringify({ ...named(id), ...toJsonOutcome(outcome) }),
    refused: (id, problem) => JSON.stringify({ ...named(id), problem }),
    message({ message, redelivery }, executor) {
      const before = {
        type: 'message',
        id: `${message.partition}:${message.offset}`,
        redelivery: redelivery || undefined,
      };
      return converted(messageText, { before, message, format }, executor);
    },
    position: (offsets) => JSON.stringify({ type: 'position', offset: formatOffsets(offsets) }),
    assigned: (offsets, member) => JSON.stringify({ type: 'assigned', offset: formatOffsets(offsets), member }),
    revoked: (offsets) => JSON.stringify({ type: 'revoked', offset: formatOffsets(offsets) }),
    problem: (problem) => JSON.stringify({ type: 'problem', problem }),
  };
}

function named(id: string | number | undefined): { readonly id?: string | number } {
  return id === undefined ? {} : { id };
}

/** Returns a parser for frames that match the schema. It throws INVALID_REQUEST for any other frame. */
export function frameReader<T>(schema: object): (data: Buffer, isBinary: boolean) => T {
  const read = new Schemas({ discriminator: true }).reader(schema, 'the frame');
  return (data, isBinary) => {
    if (isBinary) throw new KafkaError('INVALID_REQUEST', 'a frame must be JSON text, not binary');
    let frame: unknown;
    try {
      frame = parseRequestJson(data.toString(), isJsonValue);
    } catch (cause) {
      if (cause instanceof InvalidJsonRequest) throw cause;
      throw new KafkaError('INVALID_REQUEST', 'a frame is not JSON', { cause });
    }
    return read(frame) as T;
  };
}
