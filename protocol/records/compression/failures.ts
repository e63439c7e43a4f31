import { KafkaError } from '../../errors.ts';

/**
 * Each frame or block has a fixed cost in time and memory, which a limit on the output does not cover. Clients write one
 * zstd frame per batch, and snappy blocks of at least 1 KiB.
 */
export const MAX_SMALL_PIECES = 1000;

/** The error for data that the codec cannot decompress. */
export function corrupt(codec: string, what: string, cause?: unknown): KafkaError {
  return new KafkaError('INVALID_RECORD', `the ${codec} data ${what}`, cause === undefined ? undefined : { cause });
}

/** Thrown if the decompressed size exceeds the caller's limit. The data itself may be valid. */
export class DecompressedTooLargeError extends KafkaError {
  constructor(codec: string, maxBytes: number) {
    super('MESSAGE_TOO_LARGE', `the ${codec} data decompresses to more than ${maxBytes} bytes`);
  }
}

export function tooLarge(codec: string, maxBytes: number): KafkaError {
  return new DecompressedTooLargeError(codec, maxBytes);
}

export function outputTooLarge(codec: string, maxBytes: number): KafkaError {
  return new KafkaError('MESSAGE_TOO_LARGE', `compressed with ${codec}, the records exceed ${maxBytes} bytes`);
}
