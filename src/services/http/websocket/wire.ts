/** The common interface of the sub-protocols. */
import type { WebSocket } from 'ws';
import type { ProduceOutcome } from '../../../client/delivery.ts';
import type { ConsumedMessage, Message } from '../../../client/messages.ts';
import type { Executor } from '../../../common/platform/workers/executor.ts';
import { type Problem, problemOf } from '../problem.ts';

export type Frame = string | Buffer;

/** The maximum number of permits that a consumer may have. */
export const MAX_PERMITS = 1_000_000;

/** Close codes (RFC 6455, 7.4.1). */
const POLICY_VIOLATION = 1008;
const INTERNAL_ERROR = 1011;

/** A record to write, with the client's own id for it. */
export interface ProducerFrame {
  readonly id?: string | number | undefined;
  /** An error if the record is invalid. */
  readonly message: Message | Error;
}

export type ConsumerFrame =
  | { readonly type: 'permit'; readonly count: number }
  | { readonly type: 'ack' | 'nack'; readonly partition: number; readonly offset: number };

export interface Delivery {
  readonly message: ConsumedMessage;
  /** How often the client has rejected it. */
  readonly redelivery: number;
}

/** A sub-protocol. Reading a consumer's frame throws INVALID_REQUEST if it is invalid. */
export interface Wire {
  readRecord(data: Buffer, isBinary: boolean): ProducerFrame;
  readConsumer(data: Buffer, isBinary: boolean): ConsumerFrame;
  written(id: ProducerFrame['id'], outcome: ProduceOutcome): Frame;
  refused(id: ProducerFrame['id'], problem: Problem): Frame;
  /** @param executor for large messages */
  message(delivery: Delivery, executor: Executor): Frame | Promise<Frame>;
  position(offsets: ReadonlyMap<number, number>): Frame;
  /**
   * The partitions that the client gets, and their next offsets.
   * @param member the client as a member of its group, for transactions
   */
  assigned(offsets: ReadonlyMap<number, number>, member?: string): Frame;
  /** The partitions that the client loses, and the offsets at which others will continue. */
  revoked(offsets: ReadonlyMap<number, number>): Frame;
  problem(problem: Problem): Frame;
}

/** Resolves when the frame was sent or the client has disconnected. */
export function send(socket: WebSocket, frame: Frame): Promise<void> {
  return new Promise((resolve) => socket.send(frame, () => resolve()));
}

/**
 * Sends the error and closes the socket, with 1008 for a client's mistake and 1011 for a failure. Does nothing if the
 * socket is already closing, and does not wait for the client.
 */
export function endWith(socket: WebSocket, wire: Wire, failure: unknown): void {
  if (socket.readyState !== socket.OPEN) return;
  const problem = problemOf(failure);
  void send(socket, wire.problem(problem));
  socket.close(problem.status < 500 ? POLICY_VIOLATION : INTERNAL_ERROR, problem.error);
}
