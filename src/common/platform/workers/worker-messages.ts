/** The messages between the event loop and a worker thread. */

export interface JobMessage {
  readonly job: string;
  readonly input: unknown;
  /** The memory that was transferred with the input. It is freed when the job has ended. */
  readonly transfer: readonly ArrayBuffer[];
}

export type OutcomeMessage = { readonly output: unknown } | { readonly error: unknown };

/** The caller's reply to the `{ message }` that the running job has yielded. */
export interface ReplyMessage {
  readonly reply: unknown;
}

/** Transfers errors between threads, since structured cloning loses their classes. */
export interface ErrorCodec<Message = unknown> {
  /** Converts an error to a value that can be passed between threads by structured cloning. */
  encode(error: unknown): Message;
  decode(message: Message): Error;
}

/** Returns the memory to transfer with a value: its ArrayBuffer, if it is a view that spans all of it. */
export function memoryOf(value: unknown): ArrayBuffer[] {
  if (!ArrayBuffer.isView(value) || !(value.buffer instanceof ArrayBuffer)) return [];
  return value.byteLength === value.buffer.byteLength ? [value.buffer] : [];
}

/** Returns the memory to transfer with a job's message or its reply. */
export function memoryOfBytes(message: unknown): ArrayBuffer[] {
  return message instanceof Object && 'bytes' in message ? memoryOf(message.bytes) : [];
}
