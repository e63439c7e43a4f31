/**
 * Limits the memory of decoded requests, which `RequestMemory` counts only by their size: three bytes can decode to an
 * object, and cause several more while they are handled. The unit is the array element (ADR 0031).
 */
import { Lines } from '../../common/async/lines.ts';
import { FairPool } from '../../common/collections/fair-pool.ts';

/** What a client can always have in one Fetch and in one other request, whatever it and other clients hold. */
export const ASSURED_ELEMENTS = 50_000;
/** The limit per client, unless it has only one request. */
const CLIENT_ELEMENTS = 500_000;
/** A client with the largest possible request, of a million elements, leaves enough for any realistic one. */
const ALL_ELEMENTS = 1_300_000;

/** The room for a large request. */
export interface Reservation {
  /** Lowers the reservation. Zero releases it. */
  shrink(elements: number): void;
}

export class DecodedMemory {
  readonly #large = new FairPool(ALL_ELEMENTS);
  /** The same elements by line. */
  readonly #byLine = new FairPool(ALL_ELEMENTS);
  /** Counted separately, because small requests never wait for room, and so could keep large ones out forever. */
  readonly #small = new FairPool(ALL_ELEMENTS);
  readonly #lines = new Lines();
  /** For the first request of each line, a function that admits it if there is room. */
  readonly #waiting = new Set<() => void>();

  /**
   * Waits for room to decode a large request, after the client's earlier ones. Fetches have their own line, because a
   * Produce request may be waiting for a follower that has the same address or principal as its client. Requests
   * of the assured size do not queue behind larger ones, which other clients can keep waiting. Rejects as soon as the
   * signal is aborted.
   */
  reserve(client: string, isFetch: boolean, elements: number, signal: AbortSignal): Promise<Reservation> {
    const line = `${isFetch} ${client}`;
    let held = 0;
    const hold = (amount: number): void => {
      this.#large.take(client, amount - held);
      this.#byLine.take(line, amount - held);
      held = amount;
    };
    const shrink = (amount: number): void => {
      if (amount >= held) return;
      hold(amount);
      for (const admit of this.#waiting) admit();
    };
    const wait = (resolve: (reservation: Reservation) => void, reject: (reason: unknown) => void): void => {
      const leave = (): void => {
        this.#waiting.delete(admit);
        reject(signal.reason);
      };
      const admit = (): void => {
        if (!this.#hasRoom(client, line, elements)) return;
        this.#waiting.delete(admit);
        signal.removeEventListener('abort', leave);
        hold(elements);
        resolve({ shrink });
      };
      this.#waiting.add(admit);
      signal.addEventListener('abort', leave);
      admit();
    };
    return this.#lines.run(`${elements <= ASSURED_ELEMENTS} ${line}`, signal, () => new Promise(wait));
  }

  /** Charges a small request. Returns false if its connection must start no other until it has been released. */
  takeSmall(client: string, elements: number): boolean {
    this.#small.take(client, elements);
    return this.#small.heldBy(client) <= (this.#small.used > ALL_ELEMENTS ? ASSURED_ELEMENTS : CLIENT_ELEMENTS);
  }

  releaseSmall(client: string, elements: number): void {
    this.#small.release(client, elements);
  }

  #hasRoom(client: string, line: string, elements: number): boolean {
    if (elements <= ASSURED_ELEMENTS && this.#byLine.heldBy(line) === 0) return true;
    const held = this.#large.heldBy(client);
    return this.#large.used + elements <= ALL_ELEMENTS && (held === 0 || held + elements <= CLIENT_ELEMENTS);
  }
}
