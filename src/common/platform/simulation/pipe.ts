/** A unit that travels in one direction of a simulated connection. `open` is the answer to a `connect`. */
export type Segment = Buffer | 'open' | 'end' | 'reset';

/** The path from one host to another. */
export interface Route {
  /** False while the link is cut or the other host is off. Segments then wait, as TCP would send them again. */
  readonly isOpen: boolean;
  /** Calls `arrive` when a segment that is sent now arrives. */
  carry(segment: Segment, arrive: () => void): void;
}

export interface Receiver {
  /** Whether the program reads. Data and the end of the stream wait until it does. A reset is noticed immediately. */
  readonly isReading: boolean;
  receive(segment: Segment): void;
}

/** The bytes that both systems buffer before a writer has to wait. */
const WINDOW_BYTES = 256 * 1024;

/** One direction of a simulated connection. Keeps segments in order, and makes a writer wait for its reader. */
export class Pipe {
  readonly #route: Route;
  readonly #receiver: Receiver;
  readonly #segments: Segment[] = [];
  /** The number of segments whose delay is over. A closed route may still hold them up. */
  #due = 0;
  /** The number of `#segments` that have arrived at the receiver's system. */
  #arrived = 0;
  #bytes = 0;
  #onRoom: (() => void) | undefined;

  constructor(route: Route, receiver: Receiver) {
    this.#route = route;
    this.#receiver = receiver;
  }

  /** Whether some data has arrived that the receiver's program has not read. */
  get hasUnread(): boolean {
    return this.#segments.slice(0, this.#arrived).some((segment) => Buffer.isBuffer(segment));
  }

  /** @param onRoom called when the writer may continue */
  send(segment: Segment, onRoom?: () => void): void {
    this.#segments.push(segment);
    if (Buffer.isBuffer(segment)) this.#bytes += segment.length;
    this.#route.carry(segment, () => {
      this.#due++;
      this.flow();
    });
    this.#onRoom = onRoom;
    this.#tellRoom();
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
    this.#tellRoom();
  }

  #tellRoom(): void {
    if (this.#bytes > WINDOW_BYTES) return;
    const onRoom = this.#onRoom;
    this.#onRoom = undefined;
    onRoom?.();
  }
}
