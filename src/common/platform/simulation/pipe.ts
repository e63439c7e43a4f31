/** A unit of transmission on a simulated connection. `open` is the response to a `connect`. */
export type Segment = Buffer | 'open' | 'end' | 'reset';

/** The simulated network path from one host to another. */
export interface Route {
  /**
   * Whether segments can get through. It is false while the link is cut or the peer is powered off. Segments are then
   * held until the route reopens, which simulates TCP retransmission.
   */
  readonly isOpen: boolean;
  /** Calls `arrive` after the segment's transit delay. */
  carry(segment: Segment, arrive: () => void): void;
}

export interface Receiver {
  /**
   * Whether the receiving application is reading. While it is not, data and the end-of-stream marker are held back, but
   * a reset is still delivered immediately.
   */
  readonly isReading: boolean;
  receive(segment: Segment): void;
}

/** The combined size of the send and receive buffers. Once they are full, the writer has to wait. */
const WINDOW_BYTES = 256 * 1024;

/** One direction of a simulated connection. Keeps segments in order and applies backpressure to the writer. */
export class Pipe {
  readonly #route: Route;
  readonly #receiver: Receiver;
  readonly #segments: Segment[] = [];
  /**
   * The number of segments whose transit delay has elapsed but that have not arrived yet, possibly because the route is
   * closed.
   */
  #due = 0;
  /** The number of `#segments` that have reached the receiving host. */
  #arrived = 0;
  #bytes = 0;
  #onDrain: (() => void) | undefined;

  constructor(route: Route, receiver: Receiver) {
    this.#route = route;
    this.#receiver = receiver;
  }

  /** Whether data has arrived that the receiving application has not read. */
  get hasUnread(): boolean {
    return this.#segments.slice(0, this.#arrived).some((segment) => Buffer.isBuffer(segment));
  }

  /**
   * Sends a segment to the receiver.
   * @param onDrain called when the buffers have room for the next write
   */
  send(segment: Segment, onDrain?: () => void): void {
    this.#segments.push(segment);
    if (Buffer.isBuffer(segment)) this.#bytes += segment.length;
    this.#route.carry(segment, () => {
      this.#due++;
      this.flow();
    });
    this.#onDrain = onDrain;
    this.#notifyDrain();
  }

  /** Delivers all segments that can be delivered. Must be called whenever the route opens or the receiver reads. */
  flow(): void {
    if (this.#route.isOpen) {
      this.#arrived += this.#due;
      this.#due = 0;
    }
    if (this.#segments.slice(0, this.#arrived).includes('reset')) {
      this.#segments.length = 0;
      this.#arrived = 0;
      this.#receiver.receive('reset');
      return;
    }
    while (this.#arrived > 0 && (this.#receiver.isReading || this.#segments[0] === 'open')) {
      const segment = this.#segments.shift()!;
      this.#arrived--;
      if (Buffer.isBuffer(segment)) this.#bytes -= segment.length;
      this.#receiver.receive(segment);
    }
    this.#notifyDrain();
  }

  #notifyDrain(): void {
    if (this.#bytes > WINDOW_BYTES) return;
    const onDrain = this.#onDrain;
    this.#onDrain = undefined;
    onDrain?.();
  }
}
