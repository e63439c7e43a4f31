import type { WebSocket } from 'ws';
import { KafkaError } from '../../../../protocol/errors.ts';
import type { ConsumedMessage } from '../../../client/messages.ts';
import type { HttpContext } from '../context.ts';
import { mapInSlices } from '../sliced-json.ts';
import type { TopicReader } from '../topic-reader.ts';
import { Coalesced } from './coalesced.ts';
import { Unacknowledged } from './unacknowledged.ts';
import { type ConsumerFrame, type Delivery, endWith, type Frame, MAX_PERMITS, send, type Wire } from './wire.ts';

/** The limit for one read, however many permits there are. */
const MAX_MESSAGES_A_READ = 500;

export interface ConsumerOptions {
  readonly socket: WebSocket;
  readonly wire: Wire;
  /** Whether the client acknowledges messages. */
  readonly acknowledges: boolean;
  readonly context: HttpContext;
  /** Aborted when the client disconnects or the server stops. */
  readonly signal: AbortSignal;
  /**
   * Called with the offsets below which everything is acknowledged, whenever they change. The client is informed if it
   * resolves with true. There is one call at a time, and intermediate positions are skipped.
   */
  readonly keep?: (position: ReadonlyMap<number, number>) => Promise<boolean>;
}

/**
 * Delivers as many messages as the client permitted, and reads no more than that. A rejected message is delivered again
 * and uses another permit. The reader can change during a group's rebalances.
 */
export class WebSocketConsumer {
  readonly #options: ConsumerOptions;
  #reader: TopicReader | undefined;
  /** The next offset of each partition, after delivered messages. */
  #delivered = new Map<number, number>();
  readonly #unacknowledged = new Unacknowledged();
  #permits = 0;
  #kept: ReadonlyMap<number, number> = new Map();
  readonly #keeping = new Coalesced(() => this.#keep());
  readonly #telling = new Coalesced(() => this.send(this.#options.wire.position(this.#kept)));
  /** Wakes the loop when there is room again or something to read. */
  #wake: () => void = () => {};
  /** Interrupts a read when a message must be delivered again. */
  #interrupt: () => void = () => {};

  constructor(options: ConsumerOptions) {
    this.#options = options;
    const { socket, wire, signal } = options;
    socket.on('message', (data: Buffer, isBinary) => {
      // Ignore clients that were told to close.
      if (socket.readyState !== socket.OPEN) return;
      try {
        this.#take(wire.readConsumer(data, isBinary));
      } catch (failure) {
        this.end(failure);
      }
      this.#wake();
    });
    const lookUp = (): void => {
      this.#interrupt();
      this.#wake();
    };
    signal.addEventListener('abort', lookUp, { once: true });
  }

  /** The next offset of each partition, after delivered messages. */
  get delivered(): ReadonlyMap<number, number> {
    return this.#delivered;
  }

  /** The offsets below which everything is acknowledged. */
  position(): Map<number, number> {
    return this.#unacknowledged.position(this.#delivered);
  }

  /**
   * Switches to another reader. It must continue at `delivered` in the partitions that stay, whose messages can still be
   * acknowledged. Those of other partitions are forgotten.
   */
  assign(reader: TopicReader): void {
    this.#unacknowledged.forget(new Set([...this.#delivered.keys()].filter((each) => !reader.offsets.has(each))));
    this.#reader = reader.offsets.size > 0 ? reader : undefined;
    this.#delivered = new Map(reader.offsets);
    this.#interrupt();
    this.#wake();
  }

  /** Delivers messages until the socket is closed. */
  async serve(): Promise<void> {
    const { socket, signal } = this.#options;
    try {
      while (!signal.aborted && socket.readyState === socket.OPEN) await this.#step();
    } catch (failure) {
      if (!signal.aborted) this.end(failure);
    }
  }

  /** Sends the error and closes the socket. */
  end(failure: unknown): void {
    endWith(this.#options.socket, this.#options.wire, failure);
    this.#interrupt();
    this.#wake();
  }

  send(frame: Frame): Promise<void> {
    return send(this.#options.socket, frame);
  }

  async #step(): Promise<void> {
    const { clock } = this.#options.context;
    const reader = this.#reader;
    if (reader === undefined || this.#permits === 0) return this.#pause();
    const nowMs = clock.monotonic();
    const due = this.#unacknowledged.due(nowMs, Math.min(this.#permits, MAX_MESSAGES_A_READ));
    if (due.length > 0) {
      const frames = await this.#framesOf(due);
      // After a change of partitions, the next step finds the messages that are still due.
      return reader === this.#reader ? this.#deliver(due, frames) : undefined;
    }
    const untilDueMs = this.#unacknowledged.nextDueMs - nowMs;
    const room = Math.min(this.#permits, MAX_MESSAGES_A_READ, this.#unacknowledged.room);
    if (room <= 0) return this.#pause(untilDueMs);
    const messages = await this.#read(reader, room, untilDueMs);
    if (messages === null) return;
    const deliveries = messages.map((message) => ({ message, redelivery: 0 }));
    const frames = await this.#framesOf(deliveries);
    // The partitions have changed meanwhile. The new reader reads those again that stay.
    if (reader !== this.#reader) return;
    const delivered = this.#deliver(deliveries, frames);
    // Also advance over ranges without messages.
    for (const [partition, offset] of reader.offsets) this.#delivered.set(partition, offset);
    await delivered;
  }

  /** Null if it was interrupted. */
  async #read(reader: TopicReader, maxMessages: number, maxWaitMs: number): Promise<ConsumedMessage[] | null> {
    const { config, nextTurn } = this.#options.context;
    const interrupted = new AbortController();
    this.#interrupt = () => interrupted.abort();
    try {
      return await reader.read({
        maxMessages,
        maxBytes: config.httpStreamBufferBytes,
        maxWaitMs: Math.min(config.httpStreamHeartbeatMs, maxWaitMs),
        turn: nextTurn(),
        signal: interrupted.signal,
      });
    } catch (failure) {
      if (!interrupted.signal.aborted) throw failure;
      return null;
    }
  }

  /** Waits until it is woken or the time is over. */
  #pause(ms = Number.POSITIVE_INFINITY): Promise<void> {
    return new Promise((resolve) => {
      const timer = Number.isFinite(ms) ? this.#options.context.clock.after(ms, () => this.#wake()) : undefined;
      this.#wake = () => {
        timer?.cancel();
        resolve();
      };
    });
  }

  /** Rejects if a message cannot be encoded. */
  #framesOf(deliveries: readonly Delivery[]): Promise<Frame[]> {
    const { wire, context } = this.#options;
    return mapInSlices(deliveries, (each) => wire.message(each, context.executor), context.scheduler);
  }

  /** Resolves when the client has taken all of them. */
  #deliver(deliveries: readonly Delivery[], frames: readonly Frame[]): Promise<void> {
    const { acknowledges } = this.#options;
    let sent = Promise.resolve();
    for (const [at, { message, redelivery }] of deliveries.entries()) {
      sent = this.send(frames[at]!);
      this.#permits--;
      if (acknowledges) this.#unacknowledged.deliver(message);
      if (redelivery === 0) this.#delivered.set(message.partition, message.offset + 1);
    }
    // The last frame is sent after all others. So nothing more is read for a client that does not read.
    return sent;
  }

  #take(frame: ConsumerFrame): void {
    if (frame.type === 'permit') {
      this.#permits = Math.min(MAX_PERMITS, this.#permits + frame.count);
      return;
    }
    const { type, partition, offset } = frame;
    const id = `${partition}:${offset}`;
    const nowMs = this.#options.context.clock.monotonic();
    const isKnown = type === 'ack' ? this.#unacknowledged.acknowledge(id) : this.#unacknowledged.refuse(id, nowMs);
    if (!isKnown) {
      // A group member may acknowledge a message that was revoked while its frame was on the way.
      if (this.#options.keep !== undefined) return;
      throw new KafkaError('INVALID_REQUEST', `message ${id} is not waiting for an acknowledgement`);
    }
    if (type === 'nack') this.#interrupt();
    else this.#keeping.request();
  }

  async #keep(): Promise<void> {
    const { keep } = this.#options;
    const reader = this.#reader;
    if (reader === undefined) return;
    const position = this.position();
    try {
      const isKept = keep === undefined || (await keep(position));
      if (!isKept) return;
      // The client must not be told the position of a partition after its revocation.
      if (reader !== this.#reader) return this.#keeping.request();
      this.#kept = position;
      this.#telling.request();
    } catch (failure) {
      this.end(failure);
    }
  }
}
