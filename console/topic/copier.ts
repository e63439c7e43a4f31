import { HELD_BACK, isRejection } from '../../src/client/produce/rejections.ts';
import { idOf, type Message, type Placement, produceCopies } from '../api/messages.ts';
import { ApiError } from '../api/request.ts';
import { count } from '../format/numbers.ts';

/** At up to three bytes per character, a request stays below the default `http.request.max.bytes`. */
const REQUEST_CHARACTERS = 1_000_000;

interface CopyOptions {
  readonly target: string;
  readonly placement: Placement;
  readonly skipsRejected: boolean;
  readonly signal: AbortSignal;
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

/** Sends copies of messages in order, and remembers their IDs, so that another attempt sends only the rest. */
export class Copier {
  readonly sent = new Set<string>();
  readonly skipped = new Set<string>();

  async copy(messages: readonly Message[], options: CopyOptions): Promise<void> {
    for (let rest = this.#remaining(messages); rest.length > 0; rest = this.#remaining(rest)) {
      options.signal.throwIfAborted();
      if (rest.length > 1 && JSON.stringify(rest).length > REQUEST_CHARACTERS) {
        await this.#copyHalves(rest, options);
      } else {
        await this.#send(rest, options);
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

  async #send(batch: readonly Message[], options: CopyOptions): Promise<void> {
    const results = await produceCopies(options.target, batch, options.placement).catch((cause: Error) => cause);
    if (results instanceof Error) {
      return this.#onRequestFailed(batch, results, options);
    }

    const outcomes = results.map(({ error, detail = '' }, at) => ({ message: batch[at]!, error, detail }));
    for (const { message } of outcomes.filter(({ error }) => error === undefined)) {
      this.sent.add(idOf(message));
    }

    const failed = outcomes.filter(({ error }) => error !== undefined && error !== HELD_BACK);
    const unconfirmed = failed.filter(({ error }) => !isRejection(error));
    const [first] = unconfirmed;
    if (first !== undefined) {
      throw new CopyError(first.message, unconfirmedSentence(unconfirmed.length, first.detail));
    }
    for (const { message, detail } of failed) {
      this.#onRejected(message, detail, options);
    }
  }

  async #onRequestFailed(batch: readonly Message[], cause: Error, options: CopyOptions): Promise<void> {
    const isRejected = cause instanceof ApiError && (isRejection(cause.error) || cause.status === 413);
    if (!isRejected) {
      throw new CopyError(batch[0]!, unconfirmedSentence(batch.length, cause.message), { cause });
    }

    // The error does not name a message, and the request as a whole may have been too large.
    if (batch.length > 1) {
      await this.#copyHalves(batch, options);
    } else {
      this.#onRejected(batch[0]!, cause.message, options);
    }
  }

  #onRejected(message: Message, reason: string, { skipsRejected }: CopyOptions): void {
    if (!skipsRejected) {
      const advice = 'Keep this dialog open. Fix the cause or turn on “Skip rejected messages”, then send the rest.';
      throw new CopyError(message, `The topic rejected it: ${reason.replace(/\.$/, '')}. ${advice}`);
    }
    this.skipped.add(idOf(message));
  }
}

function unconfirmedSentence(messages: number, reason: string): string {
  return `Up to ${count(messages)} more may have been written. ${reason}`;
}
