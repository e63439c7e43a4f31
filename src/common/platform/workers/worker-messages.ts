/** The messages between the event loop and a worker thread. */

export interface JobMessage {
  readonly job: string;
  readonly input: unknown;
}

export type OutcomeMessage = { readonly output: unknown } | { readonly error: unknown };

/** Transfers errors between threads, since structured cloning loses their classes. */
export interface ErrorCodec<Message = unknown> {
  /** Returns a value that can be cloned. */
  encode(error: unknown): Message;
  decode(message: Message): Error;
}
