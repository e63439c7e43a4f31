import type { LocalClient } from '../../../client/local/local-client.ts';
import type { Delivery, Outcome, SettleOptions } from '../../../client/share/lock.ts';
import type { ShareConsumer } from '../../../client/share/share-consumer.ts';
import { mapInSlices } from '../../records/json/sliced-json.ts';
import { converted, messageText } from '../../records/messages/message-texts.ts';
import { handlerError, outcome, receipt, releaseDelayMs } from '../open-api/queues.ts';
import { problemOf } from '../problem.ts';
import { endWith, MAX_PERMITS, receiverFrameReader, send } from '../websocket/frames.ts';
import type { Receiver } from '../websocket/receiver.ts';
import { Receipts } from './receipts.ts';
import { holdLocked, type SharedConsumers, type Subscription } from './shared-consumers.ts';

/** The maximum number of messages per fetch, even if the worker has granted permits for more. */
const MAX_MESSAGES_PER_FETCH = 500;
/** The memory that an `acknowledge` or `extend` frame holds until its response is sent, besides its text. */
const ACKNOWLEDGEMENT_BYTES = 2048;
/** Backpressure: pause the socket while pending frames use this much memory. */
const MAX_PENDING_BYTES = 1000 * ACKNOWLEDGEMENT_BYTES;

type LockFrame =
  | ({ readonly type: 'acknowledge'; readonly receipt: string; readonly outcome?: Outcome } & SettleOptions)
  | { readonly type: 'extend'; readonly receipt: string };

const readFrame = receiverFrameReader<LockFrame>('receipt', {
  acknowledge: { receipt, outcome, error: handlerError, delayMs: releaseDelayMs },
  extend: { receipt },
});

export interface WebSocketWorkerOptions extends Receiver {
  readonly client: LocalClient;
  readonly consumers: SharedConsumers;
  /** The client that the worker's fetches count against. */
  readonly holder: string;
  readonly subscription: Subscription;
}

/**
 * A queue worker connected over a WebSocket. Each is a separate group member, so its locks are released when it
 * disconnects.
 */
export class WebSocketWorker {
  readonly #options: WebSocketWorkerOptions;
  readonly #receipts: Receipts;
  #permits = 0;
  #pendingBytes = 0;
  #wake: () => void = () => {};

  constructor(options: WebSocketWorkerOptions) {
    this.#options = options;
    this.#receipts = new Receipts(options.context.config.nodeId);
  }

  /**
   * Resolves once the socket has closed and the worker has left its group. Rejects if the worker cannot join the group.
   */
  async serve(): Promise<void> {
    const { socket, client, consumers, holder, subscription, signal, memory } = this.#options;
    const consumer = consumers.join(holder, client, subscription);
    const ended = new Promise<void>((resolve) => signal.addEventListener('abort', () => resolve(), { once: true }));
    void ended.then(() => this.#wake());
    socket.on('message', (data: Buffer, isBinary) => this.#read(data, isBinary));
    socket.resume();
    try {
      if (signal.aborted) return;
      await Promise.race([consumer.started(), ended]);
      const { warnings } = consumer;
      await this.#send({ type: 'ready', ...(warnings.length > 0 && { warnings }) });
      while (!signal.aborted && socket.readyState === socket.OPEN) {
        if (this.#permits === 0) {
          await new Promise<void>((resolve) => {
            this.#wake = resolve;
          });
          continue;
        }
        if (await memory.untilRoom(Number.POSITIVE_INFINITY, signal).catch(() => false)) await this.#deliver(consumer);
      }
    } finally {
      await consumers.leave(holder, consumer);
    }
  }

  /** Receives messages, and resolves once they have been sent. Fetching thus pauses if the client stops reading. */
  #deliver(consumer: ShareConsumer): Promise<void> {
    const { socket, client, format, signal, memory, executor, context } = this.#options;
    const sendAll = async (deliveries: readonly Delivery[]): Promise<void> => {
      this.#permits -= deliveries.length;
      let sent = Promise.resolve();
      const deliver = async (each: Delivery): Promise<void> => {
        const before = { type: 'message', ...this.#receipts.issue(each, '', client.cluster.ports.random) };
        sent = send(socket, await converted(messageText, { before, message: each.message, format }, executor));
      };
      await mapInSlices(deliveries, deliver, context.timeBudget);
      // Frames are sent in order.
      await sent;
    };
    return consumer
      .receive({ max: Math.min(this.#permits, MAX_MESSAGES_PER_FETCH), signal })
      .then((received) => holdLocked(received, memory))
      .then(sendAll);
  }

  #read(data: Buffer, isBinary: boolean): void {
    const { socket } = this.#options;
    if (socket.readyState !== socket.OPEN) return;
    try {
      const frame = readFrame(data, isBinary);
      if (frame.type !== 'permit') {
        void this.#response(frame, ACKNOWLEDGEMENT_BYTES + data.length);
        return;
      }
      this.#permits = Math.min(MAX_PERMITS, this.#permits + frame.count);
      this.#wake();
    } catch (failure) {
      endWith(socket, failure);
    }
  }

  /** Responds to an `acknowledge` or `extend` frame. The socket stays open even if the message's lock has been lost. */
  async #response(frame: LockFrame, bytes: number): Promise<void> {
    const { socket } = this.#options;
    this.#pendingBytes += bytes;
    if (this.#pendingBytes >= MAX_PENDING_BYTES) socket.pause();
    let response: object;
    try {
      const { lock } = this.#receipts.find(frame.receipt, '');
      await (frame.type === 'extend'
        ? lock.renew()
        : lock.settle(frame.outcome ?? 'accept', { error: frame.error, delayMs: frame.delayMs }));
      response = frame.type === 'extend' ? { type: 'extended', lockMs: lock.leftMs } : { type: 'acknowledged' };
    } catch (failure) {
      response = { type: 'refused', problem: problemOf(failure) };
    }
    await this.#send({ ...response, receipt: frame.receipt });
    const wasFull = this.#pendingBytes >= MAX_PENDING_BYTES;
    this.#pendingBytes -= bytes;
    if (wasFull && this.#pendingBytes < MAX_PENDING_BYTES) socket.resume();
  }

  #send(frame: object): Promise<void> {
    return send(this.#options.socket, JSON.stringify(frame));
  }
}
