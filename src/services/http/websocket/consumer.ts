import { KafkaError } from '../../../../protocol/errors.ts';
import type { MessageReader } from '../../../client/consume/message-reader.ts';
import { mapInSlices } from '../../records/json/sliced-json.ts';
import { formatOffsets, parseOffsets } from '../consume/offset-vector.ts';
import {
  type ConsumerFrame,
  type Delivery,
  endWith,
  MAX_PERMITS,
  messageFrame,
  offsetsFrame,
  readConsumerFrame,
  send,
} from './frames.ts';
import type { Receiver } from './receiver.ts';
import { UnacknowledgedMessages } from './unacknowledged.ts';

/** The maximum number of messages per read, even if the client has granted permits for more. */
const MAX_MESSAGES_PER_READ = 500;

export interface ConsumerOptions extends Receiver {
  /** Whether the client acknowledges messages. */
  readonly acknowledges: boolean;
  /**
   * Called to commit the acknowledged offsets whenever they change. If it resolves to true, those offsets are sent to
   * the client. Calls never overlap; if the offsets change several times during a call, the next call receives only the
   * latest ones.
   */
  readonly keep?: (position: ReadonlyMap<number, number>) => Promise<boolean>;
}

/**
 * Delivers messages to a WebSocket client with credit-based flow control: the client grants permits, each delivery uses
 * one, and messages are read only when permits are available. A rejected message is redelivered, which uses another
 * permit. The reader can be replaced during a group rebalance.
 */
export class WebSocketConsumer {
  readonly #options: ConsumerOptions;
  #reader: MessageReader | undefined;
  /** The offset after the last delivered message in each partition. */
  #delivered = new Map<number, number>();
  readonly #unacknowledged = new UnacknowledgedMessages((bytes) => this.#options.memory.shrink(bytes));
  #permits = 0;
  #kept: ReadonlyMap<number, number> = new Map();
  readonly #keeping = new Coalesced(() => this.#keep());
  readonly #positionUpdates = new Coalesced(() => this.send(offsetsFrame('position', this.#kept)));
  /** Wakes the delivery loop when delivery can resume or there is something new to read. */
  #wake: () => void = () => {};
  /** Interrupts the read in progress when a message must be redelivered. */
  #interrupt: () => void = () => {};

  constructor(options: ConsumerOptions) {
    this.#options = options;
    const { socket, signal } = options;
    socket.on('message', (data: Buffer, isBinary) => {
      // Ignore frames once the socket is closing.
      if (socket.readyState !== socket.OPEN) return;
      try {
        this.#take(readConsumerFrame(data, isBinary));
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

  /** The offset after the last delivered message in each partition. */
  get delivered(): ReadonlyMap<number, number> {
    return this.#delivered;
  }

  /** For each partition, returns the offset below which all messages have been acknowledged. */
  position(): Map<number, number> {
    return this.#unacknowledged.position(this.#delivered);
  }

  /**
   * Switches to a new reader after a rebalance. For partitions that stay assigned, the new reader must resume at the
   * `delivered` offsets, and unacknowledged messages are kept. Unacknowledged messages of revoked partitions are
   * dropped.
   */
  assign(reader: MessageReader): void {
    const { offsets } = reader;
    this.#unacknowledged.forget(new Set([...this.#delivered.keys()].filter((each) => !offsets.has(each))));
    this.#reader = offsets.size > 0 ? reader : undefined;
    this.#delivered = new Map(offsets);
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

  /** Sends an error frame to the client and closes the socket. */
  end(failure: unknown): void {
    endWith(this.#options.socket, failure);
    this.#interrupt();
    this.#wake();
  }

  send(frame: string | Buffer): Promise<void> {
    return send(this.#options.socket, frame);
  }

  async #step(): Promise<void> {
    const { context, memory } = this.#options;
    const reader = this.#reader;
    if (reader === undefined || this.#permits === 0) return this.#pause();
    const nowMs = context.clock.monotonic();
    const due = this.#unacknowledged.due(nowMs, Math.min(this.#permits, MAX_MESSAGES_PER_READ));
    if (due.length > 0) {
      const frames = await this.#framesOf(due);
      // If the assignment has changed, deliver nothing now; the next iteration picks up the messages that still need to
      // be redelivered.
      if (reader === this.#reader) await this.#deliver(due, frames);
      return;
    }
    const untilDueMs = this.#unacknowledged.nextDueMs - nowMs;
    const capacity = Math.min(this.#permits, MAX_MESSAGES_PER_READ, this.#unacknowledged.capacity);
    if (capacity <= 0) return this.#pause(untilDueMs);
    const read = await this.#read(reader, capacity, untilDueMs);
    if (read === null) return;
    const deliveries = read.messages.map((message) => ({ message, redelivery: 0 }));
    const frames = await this.#framesOf(deliveries);
    if (reader !== this.#reader || !this.#options.acknowledges) for (const bytes of read.bytes) memory.shrink(bytes);
    // The assignment changed during the read, so discard the messages. The new reader reads them again for the
    // partitions that are still assigned.
    if (reader !== this.#reader) return;
    const delivered = this.#deliver(deliveries, frames, read.bytes);
    // Also advance past offsets that hold no messages.
    for (const [partition, offset] of reader.offsets) this.#delivered.set(partition, offset);
    await delivered;
  }

  /** Reads the next messages. Returns null if the read was interrupted. */
  async #read(reader: MessageReader, maxMessages: number, maxWaitMs: number) {
    const { context, memory, acknowledges } = this.#options;
    const { config, nextRotation } = context;
    const interrupted = new AbortController();
    this.#interrupt = () => interrupted.abort();
    try {
      const limits = {
        maxMessages,
        maxBytes: config.httpStreamBufferBytes,
        maxWaitMs: Math.min(config.httpStreamHeartbeatMs, maxWaitMs),
        rotation: nextRotation(),
        signal: interrupted.signal,
      };
      return await memory.read(reader, limits, acknowledges);
    } catch (failure) {
      if (!interrupted.signal.aborted) throw failure;
      return null;
    }
  }

  /** Waits until `#wake` is called or the timeout expires. */
  #pause(ms = Number.POSITIVE_INFINITY): Promise<void> {
    return new Promise((resolve) => {
      const timer = Number.isFinite(ms) ? this.#options.context.clock.after(ms, () => this.#wake()) : undefined;
      this.#wake = () => {
        timer?.cancel();
        resolve();
      };
    });
  }

  /** Encodes the deliveries as frames. Rejects if a message cannot be encoded. */
  #framesOf(deliveries: readonly Delivery[]): Promise<Buffer[]> {
    const { format, context, executor } = this.#options;
    return mapInSlices(deliveries, (each) => messageFrame(each, format, executor), context.timeBudget);
  }

  /** Resolves once all frames have been written to the socket. */
  #deliver(
    deliveries: readonly Delivery[],
    frames: readonly Buffer[],
    reserved: readonly number[] = [],
  ): Promise<void> {
    const { acknowledges, connection } = this.#options;
    let sent = Promise.resolve();
    connection.cork();
    for (const [at, { message, redelivery }] of deliveries.entries()) {
      sent = this.send(frames[at]!);
      this.#permits--;
      if (acknowledges) this.#unacknowledged.deliver(message, reserved[at] ?? 0);
      if (redelivery === 0) this.#delivered.set(message.partition, message.offset + 1);
    }
    connection.uncork();
    // Frames are sent in order, so it is enough to wait for the last one. Waiting applies backpressure if the client
    // stops reading.
    return sent;
  }

  #take(frame: ConsumerFrame): void {
    if (frame.type === 'permit') {
      this.#permits = Math.min(MAX_PERMITS, this.#permits + frame.count);
      return;
    }
    const { type } = frame;
    // This drops leading zeros, and rejects an offset that is too large.
    const id = formatOffsets(parseOffsets(frame.id));
    const nowMs = this.#options.context.clock.monotonic();
    const isKnown = type === 'ack' ? this.#unacknowledged.acknowledge(id) : this.#unacknowledged.refuse(id, nowMs);
    if (!isKnown) {
      // For a group member, an unexpected acknowledgement is not an error: it may have been in transit when the
      // partition was revoked.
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
      // Never send the client a position for a partition that has been revoked.
      if (reader !== this.#reader) return this.#keeping.request();
      this.#kept = position;
      this.#positionUpdates.request();
    } catch (failure) {
      this.end(failure);
    }
  }
}

/**
 * Runs `work` whenever `request` is called, but never concurrently. Calls made during a run are coalesced into a single
 * follow-up run.
 */
class Coalesced {
  readonly #work: () => Promise<void>;
  #isWanted = false;
  #isRunning = false;

  /** @param work the function to run; its promise must never reject */
  constructor(work: () => Promise<void>) {
    this.#work = work;
  }

  request(): void {
    this.#isWanted = true;
    if (!this.#isRunning) void this.#run();
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    while (this.#isWanted) {
      this.#isWanted = false;
      await this.#work();
    }
    this.#isRunning = false;
  }
}
