/** Limits for all HTTP requests together: their number, and the bytes of their bodies and answers. Each client has a share. */
import { KafkaError } from '../../../../protocol/errors.ts';
import { FairPool } from '../../../common/collections/fair-pool.ts';

/** Bodies up to this size may use any free memory, so that large uploads do not block small requests from the same address. */
const SMALL_BODY_BYTES = 4096;

export interface AdmissionLimits {
  /** `http.max.in.flight.requests` */
  readonly requests: number;
  /** `http.max.in.flight.bytes` */
  readonly bytes: number;
}

/** The share of one request. It is given back once. */
export interface Admitted {
  /** Reserves more bytes. Returns false, and reserves nothing, if there is no room. */
  grow(bytes: number): boolean;
  /** Gives back some of these bytes. */
  shrink(bytes: number): void;
  /** For requests that last, such as streams: gives back the request's place and bytes. It can still `grow`. */
  last(): void;
  /** Keeps the share until `work` has resolved. */
  keepFor(work: Promise<void>): void;
  release(): void;
}

export class Admission {
  readonly #requests: FairPool;
  readonly #bytes: FairPool;

  constructor({ requests, bytes }: AdmissionLimits) {
    this.#requests = new FairPool(requests);
    this.#bytes = new FairPool(bytes);
  }

  get requests(): number {
    return this.#requests.used;
  }

  get bytes(): number {
    return this.#bytes.used;
  }

  /** A single request always has room, since a large one could never run otherwise. */
  #hasRoom(client: string, bytes: number): boolean {
    return this.#bytes.used === 0 || bytes <= this.#bytes.available(client);
  }

  /**
   * Throws BROKER_NOT_AVAILABLE when a limit or the client's share of it is reached, so that the client retries.
   * @param client see `poolClient`
   */
  admit(client: string, bytes: number): Admitted {
    const fitsAsSmall = bytes <= SMALL_BODY_BYTES && this.#bytes.used + bytes <= this.#bytes.capacity;
    if (!fitsAsSmall && !this.#hasRoom(client, bytes)) throw limitReached('bytes', this.#bytes, client);
    if (!this.#requests.tryTake(client)) throw limitReached('requests', this.#requests, client);
    let held = bytes;
    let isRequest = true;
    let isReleased = false;
    let isOver = false;
    /** The request itself, and each work that outlives it. */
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
    const letGo = (): void => {
      if (--holders > 0) return;
      last();
      isReleased = true;
    };
    return {
      grow: (more) => {
        if (isReleased || !this.#hasRoom(client, more)) return false;
        held += more;
        this.#bytes.take(client, more);
        return true;
      },
      shrink,
      last,
      keepFor: (work) => {
        holders++;
        void work.then(letGo);
      },
      release: () => {
        if (!isOver) letGo();
        isOver = true;
      },
    };
  }
}

function limitReached(unit: keyof AdmissionLimits, pool: FairPool, client: string): KafkaError {
  const use = `${pool.used} are in use, ${pool.heldBy(client)} of them by ${client}`;
  return new KafkaError(
    'BROKER_NOT_AVAILABLE',
    `http.max.in.flight.${unit} of ${pool.capacity} is reached, or the client's share of it: ${use}`,
  );
}
