import { checkedDelayMs } from '../messages.ts';

/**
 * The key of the property that holds a `Retry` error's delay. It also identifies such errors: `instanceof` is
 * unreliable, because each build of the package has its own copy of the class.
 */
const DELAY = Symbol.for('samsa.queue.Retry');

/**
 * Throw this from a handler to choose the delay before the next attempt. It counts as a failed attempt. Requires Samsa.
 * @example
 * emails.process(() => {
 *   throw new Retry('the mail server is busy', { delayMs: 120_000 });
 * });
 */
export class Retry extends Error {
  override readonly name: string = 'Retry';

  constructor(message: string, options: ErrorOptions & { readonly delayMs: number }) {
    super(message, options);
    Object.defineProperty(this, DELAY, { value: checkedDelayMs(options?.delayMs) });
  }
}

/** Returns the delay requested by a `Retry` error, or undefined for any other error. */
export function requestedDelayMs(failure: unknown): number | undefined {
  return typeof failure === 'object' && failure !== null && DELAY in failure ? Number(failure[DELAY]) : undefined;
}
