/**
 * The only error that decoding throws: the bytes do not follow the protocol.
 * @example const isMalformed = (error: unknown) => error instanceof DecodeError;
 */
export class DecodeError extends Error {
  readonly code = 'DECODE_ERROR';
  override readonly name = 'DecodeError';
}

/** A message has more elements than its reader or writer accepts. */
export class TooManyElements extends DecodeError {}

/**
 * A value that the message's schema does not allow. Except for `StringTooLong`, this is a bug of the encoding side.
 * @example const isInvalidValue = (error: unknown) => error instanceof EncodeError;
 */
export class EncodeError extends Error {
  readonly code = 'ENCODE_ERROR';
  override readonly name: string = 'EncodeError';
}

/** A string above 32,767 bytes. Clients can cause this, for instance with a name to which the broker adds a prefix. */
export class StringTooLong extends EncodeError {
  override readonly name = 'StringTooLong';
}
