/** The frames of the WebSocket API. Each one is a JSON object; docs/guides/developing/http.md describes them. */

import type { WebSocket } from 'ws';
import { KafkaError, toKafkaError } from '../../../../protocol/errors.ts';
import type { ConsumedMessage, Message } from '../../../client/messages.ts';
import type { ProduceOutcome } from '../../../client/produce/delivery.ts';
import type { ClientExecutor } from '../../../common/platform/workers/executor.ts';
import { isJsonValue, type ValueFormat } from '../../records/json/json-values.ts';
import { InvalidJsonRequest, parseRequestJson } from '../../records/json/request-json.ts';
import { Schemas } from '../../records/json/schemas.ts';
import { converted, messageText } from '../../records/messages/message-texts.ts';
import { type JsonRecord, toMessage } from '../../records/messages/messages.ts';
import { formatOffsets } from '../consume/offset-vector.ts';
import { record } from '../open-api/schemas.ts';
import { problemOf } from '../problem.ts';
import { toJsonOutcome } from '../produce/outcomes.ts';

/**
 * The maximum number of outstanding permits per client. Each permit that the client grants allows the broker to deliver
 * one message.
 */
export const MAX_PERMITS = 1_000_000;

/** Close codes (RFC 6455, 7.4.1). */
const POLICY_VIOLATION = 1008;
const INTERNAL_ERROR = 1011;

/** A record to produce, with a client-chosen ID. */
export interface ProducerFrame {
  readonly id?: string | number | undefined;
  /** The message, or an error if the record is invalid. */
  readonly message: Message | Error;
}

type PermitFrame = { readonly type: 'permit'; readonly count: number };
type AckFrame = { readonly type: 'ack' | 'nack'; readonly id: string };
export type ConsumerFrame = PermitFrame | AckFrame;

export interface Delivery {
  readonly message: ConsumedMessage;
  /** How many times the client has rejected the message. */
  readonly redelivery: number;
}

const readRecord = frameReader<JsonRecord & { readonly id?: string | number }>({
  ...record,
  properties: { id: { type: ['string', 'integer'] }, ...record.properties },
});

const ack = { id: { type: 'string', pattern: '^[0-9]{1,10}:[0-9]{1,16}$' } };
export const readConsumerFrame = receiverFrameReader<AckFrame>('id', { ack, nack: ack });

export function readProducerFrame(data: Buffer, isBinary: boolean): ProducerFrame {
  let id: string | number | undefined;
  try {
    const { id: given, ...record } = readRecord(data, isBinary);
    id = given;
    return { id, message: toMessage(record) };
  } catch (failure) {
    return { id, message: toKafkaError(failure) };
  }
}

/** The response to the producer frame with the given ID. */
export function resultFrame(id: ProducerFrame['id'], result: ProduceOutcome | Error): string {
  return JSON.stringify(
    result instanceof Error ? { id, problem: problemOf(result) } : { id, ...toJsonOutcome(result) },
  );
}

/** @param executor used to convert large messages off the event loop */
export function messageFrame(
  { message, redelivery }: Delivery,
  format: ValueFormat,
  executor: ClientExecutor,
): Buffer | Promise<Buffer> {
  const before = { type: 'message', id: `${message.partition}:${message.offset}`, redelivery: redelivery || undefined };
  return converted(messageText, { before, message, format }, executor);
}

/**
 * A frame with the next offset of each partition: the acknowledged position, the partitions assigned to the client, or
 * those revoked from it.
 * @param more `member` is the token that identifies the group member in transactions
 */
export function offsetsFrame(
  type: 'position' | 'assigned' | 'revoked',
  offsets: ReadonlyMap<number, number>,
  more: { readonly member?: string; readonly topicId?: string } = {},
): string {
  return JSON.stringify({ type, offset: formatOffsets(offsets), ...more });
}

/** Returns a parser for frames that match the schema. It throws INVALID_REQUEST for any other frame. */
function frameReader<T>(schema: object): (data: Buffer, isBinary: boolean) => T {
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

/**
 * Returns a parser for `permit` frames and the other frames of a client that receives messages.
 * @param key the property that names the message, which all the other frames need
 * @param others their properties, by type
 */
export function receiverFrameReader<T>(key: string, others: Record<string, object>) {
  const forms = { permit: { count: { type: 'integer', minimum: 1, maximum: MAX_PERMITS } }, ...others };
  return frameReader<PermitFrame | T>({
    type: 'object',
    properties: { type: { enum: Object.keys(forms) } },
    required: ['type'],
    // Select the schema by `type`, so that validation errors refer to the intended frame type.
    discriminator: { propertyName: 'type' },
    oneOf: Object.entries(forms).map(([type, properties]) => ({
      properties: { type: { const: type }, ...properties },
      required: ['type', type === 'permit' ? 'count' : key],
      additionalProperties: false,
    })),
  });
}

/** Resolves once the frame has been sent or the client has disconnected. */
export function send(socket: WebSocket, frame: string | Buffer): Promise<void> {
  return new Promise((resolve) => socket.send(frame, { binary: false }, () => resolve()));
}

/**
 * Sends the error and closes the socket, with 1008 for a client error and 1011 for a server error. Does nothing if the
 * socket is already closing, and does not wait for the client.
 */
export function endWith(socket: WebSocket, failure: unknown): void {
  if (socket.readyState !== socket.OPEN) return;
  const problem = problemOf(failure);
  void send(socket, JSON.stringify({ type: 'problem', problem }));
  socket.close(problem.status < 500 ? POLICY_VIOLATION : INTERNAL_ERROR, problem.error);
}
