/**
 * Identifies `Reject` errors. `instanceof` is unreliable, because `samsa-kafka` and the CommonJS and ESM builds of
 * `samsa-kafka/queue` each have their own copy of the class.
 */
const BRAND = Symbol.for('samsa.queue.Reject');

/**
 * Throw this from a handler if the message can never be processed. The message is not redelivered, and goes to the
 * queue's dead-letter topic.
 * @example
 * emails.process((message) => {
 *   if (!message.json().to.includes('@')) throw new Reject('invalid address');
 * });
 */
export class Reject extends Error {
  override readonly name: string = 'Reject';

  constructor(message?: string, options?: ErrorOptions) {
    super(message, options);
    Object.defineProperty(this, BRAND, { value: true });
  }
}

export function isReject(failure: unknown): boolean {
  return typeof failure === 'object' && failure !== null && BRAND in failure;
}
