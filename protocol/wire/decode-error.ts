/**
 * The only error that decoding throws: the bytes do not follow the protocol.
 * @example const isMalformed = (error: unknown) => error instanceof DecodeError;
 */
export class DecodeError extends Error {
  readonly code = 'DECODE_ERROR';
  override readonly name = 'DecodeError';
}

/** Thrown if a message has more elements than its reader or writer allows. */
export class TooManyElements extends DecodeError {}

/**
 * Thrown for a value that the message's schema does not allow. Except for `StringTooLong`, it indicates a bug in the
 * caller.
 * @example const isInvalidValue = (error: unknown) => error instanceof EncodeError;
 */
export class EncodeError extends Error {
  readonly code = 'ENCODE_ERROR';
  override readonly name: string = 'EncodeError';
}

/**
 * Thrown for a string longer than 32,767 bytes. Clients can trigger this, for example with a name to which the broker
 * adds a prefix.
 */
export class StringTooLong extends EncodeError {
  override readonly name = 'StringTooLong';
}
