/** The messages between the event loop and a worker thread. */

export interface JobMessage {
  readonly job: string;
  readonly input: unknown;
  /** The memory that was transferred with the input. It is freed when the job has ended. */
  readonly transfer: readonly ArrayBuffer[];
}

export type OutcomeMessage = { readonly output: unknown } | { readonly error: unknown };

/** Transfers errors between threads, since structured cloning loses their classes. */
export interface ErrorCodec<Message = unknown> {
  /** Converts an error to a value that can be passed between threads by structured cloning. */
  encode(error: unknown): Message;
  decode(message: Message): Error;
}
