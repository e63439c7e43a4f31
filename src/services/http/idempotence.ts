/**
 * Repeated requests with the same `Idempotency-Key` (IETF draft). A repeat gets the first answer and changes nothing.
 * Keys are kept in memory, within limits, and lost at a restart.
 */
import { createHash } from 'node:crypto';
import { FairEviction } from '../../common/collections/fair-eviction.ts';
import type { Clock } from '../../common/platform/clock.ts';
import { jsonText } from './json-values.ts';

export interface KeptResponse {
  readonly status: number;
  /** The answer as JSON. */
  readonly text: string;
}

/** The result of a request. */
export interface Outcome<Unfinished> {
  readonly response: KeptResponse | Error;
  /** The state from which a repeat continues. Undefined if the request is complete; a repeat then gets the answer. */
  readonly unfinished?: Unfinished | undefined;
}

export interface IdempotenceLimits {
  /** `http.idempotence.max.bytes`: the size of all stored answers and keys. */
  readonly maxBytes: number;
  /** `http.idempotence.ms` */
  readonly keepMs: number;
}

interface Entry<Unfinished> {
  readonly fingerprint: string;
  readonly outcome: Promise<Outcome<Unfinished>>;
  unfinished: Unfinished | undefined;
  bytes: number;
  /** In monotonic time; infinite while the first request is running. */
  endsMs: number;
}

/** The key was already used for another request. The draft prescribes status 422. */
export class OtherRequestError extends Error {
  override readonly name = 'OtherRequestError';
  readonly statusCode = 422;
}

/** Overhead of an entry. */
const ENTRY_BYTES = 400;

export class Idempotence<Unfinished = never> {
  readonly #limits: IdempotenceLimits;
  readonly #clock: Clock;
  /** The oldest first. */
  readonly #entries = new Map<string, Entry<Unfinished>>();
  /** The keys of finished requests. A client that floods the store must not make the retries of others write twice. */
  readonly #evictable = new FairEviction<string>();
  #bytes = 0;

  constructor(limits: IdempotenceLimits, clock: Clock) {
    this.#limits = limits;
    this.#clock = clock;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /**
   * Runs `work`, or returns the earlier answer for this key. Waits if the first request is still running. If that one
   * was incomplete, `work` gets its state and continues. Other failures are not stored, so a retry runs again. Rejects
   * with `OtherRequestError`, and with INVALID_REQUEST for a request that is nested too deeply.
   * @param client whose share of the memory the key uses
   */
  async once(
    key: string,
    request: unknown,
    work: (unfinished: Unfinished | undefined) => Promise<Outcome<Unfinished>>,
    client = '',
  ): Promise<KeptResponse & { readonly isRepeat: boolean }> {
    this.#forgetOld();
    const text = jsonText(request, 'the body');
    const fingerprint = createHash('sha256').update(text).digest('base64');
    const known = this.#entries.get(key);
    if (known !== undefined) {
      if (known.fingerprint !== fingerprint) {
        throw new OtherRequestError('the idempotency key was already used for another request');
      }
      if (known.unfinished === undefined) return { ...responseOf(await known.outcome), isRepeat: true };
      this.#forget(key, known);
    }
    const outcome = work(known?.unfinished);
    const entry: Entry<Unfinished> = {
      fingerprint,
      outcome,
      unfinished: undefined,
      bytes: 0,
      endsMs: Number.POSITIVE_INFINITY,
    };
    this.#entries.set(key, entry);
    this.#grow(entry, ENTRY_BYTES + key.length);
    this.#forgetOld();
    try {
      const { response, unfinished } = await outcome;
      if (unfinished === undefined && response instanceof Error) throw response;
      // `clear` may have removed the entry meanwhile.
      if (this.#entries.get(key) !== entry) return { ...responseOf({ response }), isRepeat: false };
      entry.unfinished = unfinished;
      entry.endsMs = this.#clock.monotonic() + this.#limits.keepMs;
      // The unfinished state is about as large as the request.
      this.#grow(
        entry,
        (response instanceof Error ? 0 : response.text.length) + (unfinished === undefined ? 0 : text.length),
      );
      this.#evictable.add(client, key, entry.bytes);
      this.#forgetOld();
    } catch (failure) {
      this.#forget(key, entry);
      throw failure;
    }
    return { ...responseOf(await outcome), isRepeat: false };
  }

  /** Also forgets running requests. */
  clear(): void {
    for (const [key, entry] of this.#entries) this.#forget(key, entry);
  }

  #grow(entry: Entry<Unfinished>, bytes: number): void {
    entry.bytes += bytes;
    this.#bytes += bytes;
  }

  /** Removes expired entries, and the oldest ones of the largest client while the limit is exceeded. Running requests stay. */
  #forgetOld(): void {
    const nowMs = this.#clock.monotonic();
    for (const [key, entry] of this.#entries) {
      const isUnderWay = entry.endsMs === Number.POSITIVE_INFINITY;
      if (isUnderWay) continue;
      if (entry.endsMs > nowMs) break;
      this.#forget(key, entry);
    }
    while (this.#bytes > this.#limits.maxBytes) {
      const key = this.#evictable.victim();
      if (key === undefined) return;
      this.#forget(key, this.#entries.get(key)!);
    }
  }

  #forget(key: string, entry: Entry<Unfinished>): void {
    if (this.#entries.get(key) !== entry) return;
    this.#entries.delete(key);
    this.#evictable.delete(key);
    this.#bytes -= entry.bytes;
  }
}

function responseOf({ response }: Outcome<unknown>): KeptResponse {
  if (response instanceof Error) throw response;
  return response;
}
