import { HELD_BACK, isRejection } from '../../src/client/produce/rejections.ts';
import {
  type CopyRequest,
  idOf,
  type Message,
  type Placement,
  produceCopies,
  type WrittenOffset,
} from '../api/messages.ts';
import { isPlanChanged } from '../api/plans.ts';
import { ApiError, mayHaveRun, newKey } from '../api/request.ts';
import { type RetryOptions, retrying } from '../api/retry.ts';
import { checkSameTopic } from '../api/topics.ts';

/** At up to three bytes per character, a request stays below the default `http.request.max.bytes`. */
const REQUEST_CHARACTERS = 1_000_000;

export interface CopyOptions extends RetryOptions {
  readonly target: string;
  readonly targetId?: string | undefined;
  readonly placement: Placement;
  readonly skipsRejected: boolean;
}

/** A failure at a particular message. No later message for the same partition has been acknowledged. */
export class CopyError extends Error {
  override readonly name = 'CopyError';
  readonly stoppedAt: Message;

  constructor(stoppedAt: Message, sentence: string, options?: ErrorOptions) {
    super(sentence, options);
    this.stoppedAt = stoppedAt;
  }
}

/**
 * Sends copies of messages in order, and remembers their IDs, so that another attempt sends only the rest. A request
 * with an unknown outcome is repeated unchanged, with its idempotency key, before anything else is sent (ADR 0261).
 */
export class Copier {
  readonly sent = new Set<string>();
  readonly skipped = new Set<string>();
  /** The messages that were sent again with a key that the broker did not know, and that may have expired. */
  readonly possibleDuplicates = new Set<string>();
  #unconfirmed: CopyRequest | undefined;

  /** The number of messages that are not in `sent`, but may have been written. */
  get unconfirmed(): number {
    return this.#remaining(this.#unconfirmed?.messages ?? []).length;
  }

  async copy(messages: readonly Message[], options: CopyOptions): Promise<void> {
    if (this.#unconfirmed !== undefined) {
      await this.#send(this.#unconfirmed, options);
    }

    const { target, placement } = options;
    for (let rest = this.#remaining(messages); rest.length > 0; rest = this.#remaining(rest)) {
      if (rest.length > 1 && JSON.stringify(rest).length > REQUEST_CHARACTERS) {
        await this.#copyHalves(rest, options);
      } else {
        await this.#send({ target, messages: rest, placement, idempotencyKey: newKey() }, options);
      }
    }
  }

  #remaining(messages: readonly Message[]): readonly Message[] {
    return messages.filter((message) => !this.sent.has(idOf(message)) && !this.skipped.has(idOf(message)));
  }

  async #copyHalves(messages: readonly Message[], options: CopyOptions): Promise<void> {
    const middle = Math.ceil(messages.length / 2);
    await this.copy(messages.slice(0, middle), options);
    await this.copy(messages.slice(middle), options);
  }

  async #send(request: CopyRequest, options: CopyOptions): Promise<void> {
    const results = await retrying(() => this.#attempt(request, options), options).catch((cause: Error) => cause);
    if (results instanceof Error) {
      return this.#onRequestFailed(this.#remaining(request.messages), results, options);
    }

    for (const [at, { error, detail = '' }] of results.entries()) {
      const message = request.messages[at]!;
      if (isRejection(error)) {
        this.#onRejected(message, detail, options);
      } else if (error !== undefined && error !== HELD_BACK) {
        throw new CopyError(message, detail);
      }
    }
  }

  /** Resolves only if each message is known to be either written or not written. */
  async #attempt(request: CopyRequest, { targetId }: CopyOptions): Promise<readonly WrittenOffset[]> {
    // The broker would create a missing topic automatically.
    await checkSameTopic(request.target, targetId);

    const isRepeat = this.#unconfirmed !== undefined;
    const { offsets, isRecognized } = await produceCopies(request).catch((failure: unknown) => {
      if (mayHaveRun(failure)) this.#unconfirmed = request;
      throw failure;
    });

    for (const [at, { outcome }] of offsets.entries()) {
      const id = idOf(request.messages[at]!);
      if (outcome === 'written') this.sent.add(id);
      if (outcome !== 'rejected' && isRepeat && !isRecognized) this.possibleDuplicates.add(id);
    }

    const unknown = offsets.find(({ outcome }) => outcome === 'unknown');
    this.#unconfirmed = unknown === undefined ? undefined : request;
    if (unknown !== undefined) {
      throw new ApiError(503, unknown.error ?? '', unknown.detail ?? '');
    }
    return offsets;
  }

  async #onRequestFailed(batch: readonly Message[], cause: Error, options: CopyOptions): Promise<void> {
    if (isPlanChanged(cause)) throw cause;
    const isRejected =
      cause instanceof ApiError && cause.status < 500 && (isRejection(cause.error) || cause.status === 413);
    if (!isRejected) {
      throw new CopyError(batch[0]!, cause.message, { cause });
    }

    // Earlier attempts had the same body, so they were rejected too.
    this.#unconfirmed = undefined;

    // The error does not name a message, and the request as a whole may have been too large.
    if (batch.length > 1) {
      await this.#copyHalves(batch, options);
    } else {
      this.#onRejected(batch[0]!, cause.message, options);
    }
  }

  #onRejected(message: Message, reason: string, { skipsRejected }: CopyOptions): void {
    if (!skipsRejected) {
      const advice = 'Keep this dialog open. Fix the cause or turn on “Skip rejected records”, then send the rest.';
      throw new CopyError(message, `The topic rejected it: ${reason.replace(/\.$/, '')}. ${advice}`);
    }
    this.skipped.add(idOf(message));
  }
}
