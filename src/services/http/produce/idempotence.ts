import { createHash } from 'node:crypto';
import { FairEviction } from '../../../common/collections/fair-eviction.ts';
import type { Clock } from '../../../common/platform/clock.ts';
import { jsonText } from '../json/json-values.ts';

export interface CachedResponse {
  readonly status: number;
  readonly text: string;
}

export interface Outcome<Unfinished> {
  readonly response: CachedResponse | Error;
  /**
   * The state from which a retry resumes. Undefined if the request completed, in which case a retry receives the cached
   * response.
   */
  readonly unfinished?: Unfinished | undefined;
}

export interface IdempotenceLimits {
  /** `http.idempotence.max.bytes`: the total size of cached responses and keys. */
  readonly maxBytes: number;
  /** How long a response stays in the cache (`http.idempotence.ms`). */
  readonly keepMs: number;
}

interface Entry<Unfinished> {
  readonly fingerprint: string;
  readonly outcome: Promise<Outcome<Unfinished>>;
  unfinished: Unfinished | undefined;
  bytes: number;
  /** Expiry time on the monotonic clock; infinite while the original request is in flight. */
  endsMs: number;
}

/**
 * Thrown if the idempotency key was already used for a different request. The IETF draft prescribes status 422 for this
 * case.
 */
export class IdempotencyConflictError extends Error {
  override readonly name = 'OtherRequestError';
  readonly statusCode = 422;
}

/** Memory overhead per cache entry. */
const ENTRY_BYTES = 400;

/**
 * Deduplicates requests by `Idempotency-Key` (IETF draft). A retry receives the original response and has no side
 * effects. This cache is bounded and in memory. For `/produce`, the log also recognizes the keys that it has lost.
 */
export class Idempotence<Unfinished = never> {
  readonly #limits: IdempotenceLimits;
  readonly #clock: Clock;
  /** The cache entries, ordered from oldest to newest. */
  readonly #entries = new Map<string, Entry<Unfinished>>();
  /**
   * The keys of completed requests, which may be evicted. Eviction is fair between clients, so one client cannot flood
   * the cache and cause other clients' retries to be written twice.
   */
  readonly #evictable = new FairEviction<string>();
  #bytes = 0;

  constructor(limits: IdempotenceLimits, clock: Clock) {
    this.#limits = limits;
    this.#clock = clock;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Whether a request with this key would be treated as a retry. */
  has(key: string): boolean {
    this.#forgetOld();
    return this.#entries.has(key);
  }

  /**
   * Runs `work`, or returns the cached response for this key, waiting if the original request is still in flight. If
   * the original was incomplete, `work` resumes from its state. Other failures are not cached, so a retry runs `work`
   * again. Rejects with `IdempotencyConflictError`, or with INVALID_REQUEST if the request is nested too deeply.
   * @param work its `requestId` identifies the key and the request together, on any broker
   * @param client the client charged for the entry's memory
   */
  async once(
    key: string,
    request: unknown,
    work: (unfinished: Unfinished | undefined, requestId: string) => Promise<Outcome<Unfinished>>,
    client = '',
  ): Promise<CachedResponse & { readonly isRepeat: boolean }> {
    this.#forgetOld();

    const text = jsonText(request, 'the body');
    const fingerprint = createHash('sha256').update(text).digest('base64');
    const known = this.#entries.get(key);
    if (known !== undefined) {
      if (known.fingerprint !== fingerprint) {
        throw new IdempotencyConflictError('the idempotency key was already used for another request');
      }
      if (known.unfinished === undefined) return { ...responseOf(await known.outcome), isRepeat: true };
      this.#forget(key, known);
    }

    // Add the entry before awaiting the outcome, so that a concurrent retry does not run the work again.
    const outcome = work(known?.unfinished, `${key}\n${fingerprint}`);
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
      // Estimate the size of the saved retry state as the size of the request.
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

  /** Removes all entries, including those of in-flight requests. */
  clear(): void {
    for (const [key, entry] of this.#entries) this.#forget(key, entry);
  }

  #grow(entry: Entry<Unfinished>, bytes: number): void {
    entry.bytes += bytes;
    this.#bytes += bytes;
  }

  /**
   * Removes expired entries. While the cache is still over its size limit, evicts the oldest entries of the client that
   * uses the most memory. Entries of in-flight requests are never removed.
   */
  #forgetOld(): void {
    const nowMs = this.#clock.monotonic();
    for (const [key, entry] of this.#entries) {
      const isRunning = entry.endsMs === Number.POSITIVE_INFINITY;
      if (isRunning) continue;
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

function responseOf({ response }: Outcome<unknown>): CachedResponse {
  if (response instanceof Error) throw response;
  return response;
}
