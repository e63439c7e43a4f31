/**
 * Makes JSON text of messages. Four megabytes of small JSON values or of control characters take a third of a second, and cannot be
 * interrupted. So large messages are converted in a worker thread (ADR 0064).
 */
import type { ConsumedMessage } from '../../client/messages.ts';
import type { Executor, Job } from '../../common/platform/workers/executor.ts';
import type { DecodedMessage } from '../schema-registry/wire.ts';
import type { ValueFormat } from './json-values.ts';
import { messageBytes, toJsonMessage } from './messages.ts';

/** Takes the event loop at most a few milliseconds, and usually a tenth of one. */
const LOOP_BYTES = 64 * 1024;

interface WithMessage {
  readonly message: ConsumedMessage;
}

/** A way to show a message. Its input and output can be sent to a thread. */
export interface Conversion<Input extends WithMessage, Output> {
  readonly run: (input: Input) => Output;
  readonly job: Job<Input, Output>;
}

export function conversion<Input extends WithMessage, Output>(
  name: string,
  run: (input: Input) => Output,
): Conversion<Input, Output> {
  return {
    run,
    job: {
      name,
      // biome-ignore lint/correctness/useYield: `JSON.parse` cannot pause.
      *run(input) {
        return run(withBytes(input, bufferOf));
      },
    },
  };
}

/** The result at once for a small message, and from a thread for a large one. */
export function converted<Input extends WithMessage, Output>(
  { run, job }: Conversion<Input, Output>,
  input: Input,
  executor: Executor,
): Output | Promise<Output> {
  if (messageBytes(input.message) <= LOOP_BYTES) return run(input);
  return executor.run(job, withBytes(input, alone));
}

/** A message of Samsa's own API, after the properties of `before`. */
export const messageText = conversion(
  'message-text',
  ({
    before,
    message,
    format,
  }: {
    readonly before?: object;
    readonly message: DecodedMessage;
    readonly format: ValueFormat;
  }) => toJsonMessage(message, format, before),
);

function withBytes<Input extends WithMessage>(input: Input, change: (bytes: Buffer) => Buffer): Input {
  const { message } = input;
  const [key, value] = [message.key && change(message.key), message.value && change(message.value)];
  const headers = message.headers.map((each) => ({ key: each.key, value: each.value && change(each.value) }));
  return { ...input, message: { ...message, key, value, headers } };
}

/** A thread receives a buffer as a plain `Uint8Array`. */
function bufferOf(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

/** A thread gets a copy of all the memory that a buffer is a part of, and that is the whole fetch. */
function alone(bytes: Buffer): Buffer {
  return Buffer.from(bytes);
}
