/** The interface that both WebSocket subprotocols (JSON and binary) implement. */
import type { WebSocket } from 'ws';
import type { ProduceOutcome } from '../../../client/delivery.ts';
import type { ConsumedMessage, Message } from '../../../client/messages.ts';
import type { Executor } from '../../../common/platform/workers/executor.ts';
import { type Problem, problemOf } from '../problem.ts';

export type Frame = string | Buffer;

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

export type ConsumerFrame =
  | { readonly type: 'permit'; readonly count: number }
  | { readonly type: 'ack' | 'nack'; readonly partition: number; readonly offset: number };

export interface Delivery {
  readonly message: ConsumedMessage;
  /** How many times the client has rejected the message. */
  readonly redelivery: number;
}

/** Encodes and decodes the frames of a subprotocol. `readConsumer` throws INVALID_REQUEST for an invalid frame. */
export interface Wire {
  readRecord(data: Buffer, isBinary: boolean): ProducerFrame;
  readConsumer(data: Buffer, isBinary: boolean): ConsumerFrame;
  written(id: ProducerFrame['id'], outcome: ProduceOutcome): Frame;
  refused(id: ProducerFrame['id'], problem: Problem): Frame;
  /**
   * Encodes a delivered message as a frame.
   * @param executor used to convert large messages off the event loop
   */
  message(delivery: Delivery, executor: Executor): Frame | Promise<Frame>;
  position(offsets: ReadonlyMap<number, number>): Frame;
  /**
   * Encodes a frame that lists the partitions assigned to the client, with their next offsets.
   * @param member the token that identifies the group member in transactions
   */
  assigned(offsets: ReadonlyMap<number, number>, member?: string): Frame;
  /**
   * Encodes a frame that lists the partitions revoked from the client, with the offsets at which other members will
   * resume.
   */
  revoked(offsets: ReadonlyMap<number, number>): Frame;
  problem(problem: Problem): Frame;
}

/** Resolves once the frame has been sent or the client has disconnected. */
export function send(socket: WebSocket, frame: Frame): Promise<void> {
  return new Promise((resolve) => socket.send(frame, () => resolve()));
}

/**
 * Sends the error and closes the socket, with 1008 for a client error and 1011 for a server error. Does nothing if the
 * socket is already closing, and does not wait for the client.
 */
export function endWith(socket: WebSocket, wire: Wire, failure: unknown): void {
  if (socket.readyState !== socket.OPEN) return;
  const problem = problemOf(failure);
  void send(socket, wire.problem(problem));
  socket.close(problem.status < 500 ? POLICY_VIOLATION : INTERNAL_ERROR, problem.error);
}
