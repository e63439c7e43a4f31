/**
 * Serializes messages to JSON. Large messages are converted in a worker thread, because 4 MB of small JSON values or
 * control characters would block the event loop for 0.3 s (ADR 0064).
 */
import type { ConsumedMessage } from '../../client/messages.ts';
import { bufferOf } from '../../common/collections/kept-copy.ts';
import type { ClientExecutor, Job } from '../../common/platform/workers/executor.ts';
import type { DecodedMessage } from '../schema-registry/wire.ts';
import type { ValueFormat } from './json-values.ts';
import { messageBytes, toJsonMessage } from './messages.ts';

/**
 * Messages up to this size are converted on the event loop, which typically takes 0.1 ms and at most a few
 * milliseconds.
 */
const LOOP_BYTES = 64 * 1024;

interface WithMessage {
  readonly message: ConsumedMessage;
}

/**
 * A function that renders a message, paired with a job that does the same in a worker thread. Its input and output must
 * support structured cloning.
 */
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

/** Converts a small message synchronously, and a large one in a worker thread. */
export function converted<Input extends WithMessage, Output>(
  { run, job }: Conversion<Input, Output>,
  input: Input,
  executor: ClientExecutor,
): Output | Promise<Output> {
  if (messageBytes(input.message) <= LOOP_BYTES) return run(input);
  return executor.runForClient(job, withBytes(input, detachedCopy));
}

/** Renders a message for Samsa's native API. The properties of `before` come first in the output. */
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

/**
 * Copies the bytes. Posting a buffer to a worker thread clones its entire backing store, which is the whole fetch
 * response.
 */
function detachedCopy(bytes: Buffer): Buffer {
  return Buffer.from(bytes);
}
