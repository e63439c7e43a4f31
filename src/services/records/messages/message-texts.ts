/**
 * Serializes messages to JSON. Large messages are converted in a worker thread, because 4 MB of small JSON values or
 * control characters would block the event loop for 0.3 s (ADR 0125).
 */
import { type ConsumedMessage, messageBytes } from '../../../client/messages.ts';
import { bufferOf } from '../../../common/collections/kept-copy.ts';
import { jsonBytes } from '../../../common/json/json-bytes.ts';
import type { ClientExecutor, Job } from '../../../common/platform/workers/executor.ts';
import type { DecodedMessage } from '../../schema-registry/wire.ts';
import { fromHeadersInOrder, type ValueFormat } from '../json/json-values.ts';
import { expectedJsonBytes, shownMessage } from './messages.ts';

/**
 * Messages up to this size are converted on the event loop, which typically takes 0.1 ms and at most a few
 * milliseconds.
 */
const LOOP_BYTES = 64 * 1024;

/** Larger messages are converted one at a time, so that the memory does not grow with the number of threads. */
const LARGE_BYTES = 1024 ** 2;

interface WithMessage {
  readonly message: ConsumedMessage;
  readonly format: string;
}

/**
 * A function that renders a message as JSON in UTF-8, paired with a job that does the same in a worker thread. Its input
 * must support structured cloning.
 */
export interface Conversion<Input extends WithMessage, Refusal extends string> {
  readonly run: (input: Input) => Buffer | Refusal;
  readonly job: Job<Input, Uint8Array | Refusal>;
}

/** @param show returns the value to serialize, or a string if the message cannot be rendered */
export function conversion<Input extends WithMessage, Refusal extends string = never>(
  name: string,
  show: (input: Input) => object | NoInfer<Refusal>,
): Conversion<Input, Refusal> {
  return {
    run(input) {
      const shown = show(input);
      return typeof shown === 'string' ? shown : jsonBytes(shown, expectedJsonBytes(input.message));
    },
    job: {
      name,
      // biome-ignore lint/correctness/useYield: a message is converted in one step.
      *run(input) {
        const shown = show(withBytes(input, bufferOf));
        return typeof shown === 'string' ? shown : jsonBytes(shown);
      },
    },
  };
}

/** Converts a small message synchronously, and a large one in a worker thread. */
export function converted<Input extends WithMessage, Refusal extends string>(
  { run, job }: Conversion<Input, Refusal>,
  input: Input,
  executor: ClientExecutor,
): Buffer | Refusal | Promise<Buffer | Refusal> {
  const bytes = messageBytes(input.message);
  if (bytes <= LOOP_BYTES) return run(input);
  return executor
    .runForClient(job, withBytes(input, detachedCopy), bytes > LARGE_BYTES)
    .then((output) => (typeof output === 'string' ? output : bufferOf(output)));
}

interface NativeMessage {
  readonly before?: object;
  readonly message: DecodedMessage;
  readonly format: ValueFormat;
  readonly raw?: boolean;
}

/** Renders a message for Samsa's native API. The properties of `before` come first in the output. */
export const messageText = conversion('message-text', showNative);

function showNative({ before, message, format, raw }: NativeMessage): object {
  return shownMessage(message, format, before, raw ? fromHeadersInOrder(message.headers, format) : undefined);
}

/**
 * Splits the messages of a page into groups for `groupText`. A buffer for each small message would cost more than its
 * conversion. A large message is alone in its group.
 */
export function groupsOf(messages: readonly DecodedMessage[]): DecodedMessage[][] {
  const groups: DecodedMessage[][] = [];
  let bytes = Number.POSITIVE_INFINITY;
  for (const message of messages) {
    const size = expectedJsonBytes(message);
    if (bytes + size > LOOP_BYTES) {
      groups.push([]);
      bytes = 0;
    }
    groups.at(-1)!.push(message);
    bytes += size;
  }
  return groups;
}

/** Renders a group of messages with `messageText`, separated by commas. */
export function groupText(
  group: readonly DecodedMessage[],
  { format, raw }: Required<Pick<NativeMessage, 'format' | 'raw'>>,
  executor: ClientExecutor,
): Buffer | Promise<Buffer> {
  if (group.length === 1) return converted(messageText, { message: group[0]!, format, raw }, executor);
  const shown = group.map((message) => showNative({ message, format, raw }));
  const expectedBytes = group.reduce((sum, message) => sum + expectedJsonBytes(message), 0);
  return jsonBytes(shown, expectedBytes).subarray(1, -1);
}

function withBytes<Input extends WithMessage>(input: Input, change: (bytes: Buffer) => Buffer): Input {
  const { message } = input;
  const key = message.key && change(message.key);
  const value = message.value && change(message.value);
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
