import { KafkaError } from '../../../../protocol/errors.ts';
import { BytePool } from '../../../common/async/byte-pool.ts';
import { FairPool } from '../../../common/collections/fair-pool.ts';

/**
 * Bodies up to this size are exempt from the fair-share limit, so that large uploads do not block small requests from
 * the same address.
 */
const SMALL_BODY_BYTES = 4096;
/** Responses up to this size are limited only by the number of requests. */
const SMALL_RESPONSE_BYTES = 32 * 1024;
/** The pool for unsent responses is twice `AdmissionLimits.bytes`, because JSON expands records, and at least this. */
const MIN_UNSENT_BYTES = 128 * 1024 * 1024;

export interface AdmissionLimits {
  /** The maximum number of in-flight requests (`http.max.in.flight.requests`). */
  readonly requests: number;
  /** The maximum total size of in-flight request and response bodies (`http.max.in.flight.bytes`). */
  readonly bytes: number;
}

/** The capacity that one request has reserved under the in-flight limits. Releasing it more than once has no effect. */
export interface Reservation {
  /** Reserves more bytes. Returns false and reserves nothing if there is not enough capacity. */
  grow(bytes: number): boolean;
  /** Releases some of the reserved bytes. */
  shrink(bytes: number): void;
  /**
   * Sets the size of the request's unsent response, which is charged as far as the reservation does not cover it.
   * Returns false if the client has too many unread responses; the caller must then close the connection.
   */
  sending(bytes: number): boolean;
  /**
   * Marks the request as long-lived, which releases its request slot and its reserved bytes. The request can still
   * reserve more bytes with `grow`.
   */
  last(): void;
  /** Keeps the reservation until `work` has settled, even if the request ends earlier. */
  keepFor(work: Promise<unknown>): void;
  release(): void;
}

/**
 * Admission control across all HTTP requests: limits their number and the total size of their bodies and responses.
 * Each client gets a fair share.
 */
export class Admission {
  readonly #requests: FairPool;
  readonly #bytes: FairPool;
  /** Separate from `#bytes`, because a response is measured too late to refuse, and must not use others' shares. */
  readonly #unsent: BytePool;

  constructor({ requests, bytes }: AdmissionLimits) {
    this.#requests = new FairPool(requests);
    this.#bytes = new FairPool(bytes);
    this.#unsent = new BytePool(Math.max(2 * bytes, MIN_UNSENT_BYTES));
  }

  get requests(): number {
    return this.#requests.used;
  }

  get bytes(): number {
    return this.#bytes.used;
  }

  /**
   * Whether the client may reserve this many bytes. The answer is always yes when no memory is in use, because an
   * oversized request could otherwise never run.
   */
  #hasCapacity(client: string, bytes: number): boolean {
    return this.#bytes.used === 0 || bytes <= this.#bytes.available(client);
  }

  /**
   * Admits a request. If a limit, or the client's share of it, has been reached, throws BROKER_NOT_AVAILABLE so that
   * the client retries.
   * @param client the key that identifies the client, as returned by `poolClient`
   */
  admit(client: string, bytes: number): Reservation {
    if (!this.#unsent.hasRoom(client)) {
      throw new KafkaError('BROKER_NOT_AVAILABLE', `${client} has too many unread responses; read or close them`);
    }
    const fitsAsSmall = bytes <= SMALL_BODY_BYTES && this.#bytes.used + bytes <= this.#bytes.capacity;
    if (!fitsAsSmall && !this.#hasCapacity(client, bytes)) throw limitReached('bytes', this.#bytes, client);
    if (!this.#requests.tryTake(client)) throw limitReached('requests', this.#requests, client);

    let held = bytes;
    let unsent = 0;
    let isRequest = true;
    let isReleased = false;
    let isOver = false;
    /** Reference count: the request itself, plus each task that outlives it. */
    let holders = 1;
    this.#bytes.take(client, bytes);

    const shrink = (less: number): void => {
      if (isReleased) return;
      held -= less;
      this.#bytes.release(client, less);
    };

    const last = (): void => {
      if (isRequest) this.#requests.release(client);
      isRequest = false;
      shrink(held);
    };

    const releaseReference = (): void => {
      if (--holders > 0) return;
      last();
      isReleased = true;
    };

    return {
      grow: (more) => {
        if (isReleased || !this.#hasCapacity(client, more)) return false;
        held += more;
        this.#bytes.take(client, more);
        return true;
      },
      shrink,
      sending: (size) => {
        this.#unsent.release(client, unsent);
        unsent = 0;
        if (isOver || size - held <= SMALL_RESPONSE_BYTES) return true;
        if (!this.#unsent.hasRoom(client)) return false;
        unsent = size - held;
        this.#unsent.take(client, unsent);
        return true;
      },
      last,
      keepFor: (work) => {
        if (isReleased) return;
        holders++;
        void work.then(releaseReference, releaseReference);
      },
      release: () => {
        if (!isOver) releaseReference();
        isOver = true;
        this.#unsent.release(client, unsent);
        unsent = 0;
      },
    };
  }
}

function limitReached(unit: keyof AdmissionLimits, pool: FairPool, client: string): KafkaError {
  const use = `${pool.used} are in use, ${pool.heldBy(client)} of them by ${client}`;
  return new KafkaError(
    'BROKER_NOT_AVAILABLE',
    `reached the limit http.max.in.flight.${unit}=${pool.capacity} (or this client's share of it): ${use}`,
  );
}
