/**
 * Object storage as a port. An object appears as a whole or not at all, and is durable when `put` has resolved. A store does
 * not repeat a failed operation, which may still have had its effect. Operations reject with a `StoreError`, with the
 * error of their source, or with the reason of their signal.
 */
import { type File, PIECE_BYTES } from '../../../common/platform/files/file-system.ts';

/** The content of an object that is being written. */
export interface Source {
  readonly sizeBytes: number;
  /** Exactly `length` bytes, in a buffer that does not change afterwards. */
  read(position: number, length: number): Promise<Buffer>;
}

export interface PutOptions {
  readonly signal?: AbortSignal | undefined;
  /** Awaited before each piece of at most 1 MiB, to limit the bandwidth. */
  readonly pace?: ((bytes: number) => Promise<void>) | undefined;
}

export interface ByteRange {
  readonly position: number;
  readonly length: number;
  /** `length` bytes that the store may use for its answer. After a failure, they may still be written to. */
  readonly memory?: Buffer;
}

export interface StoredObject {
  readonly key: string;
  readonly sizeBytes: number;
}

/** Keys are paths with `/`, relative to the store's URL. */
export interface Store {
  /** The URL, for messages. It has no secrets. */
  readonly name: string;
  put(key: string, source: Source, options?: PutOptions): Promise<void>;
  /** The whole object by default. Returns fewer bytes if the object ends within the range, or before it. */
  read(key: string, range?: ByteRange, signal?: AbortSignal): Promise<Buffer>;
  /** Also removes what an interrupted `put` of the key has left. Does nothing if there is no such object. */
  delete(key: string, signal?: AbortSignal): Promise<void>;
  /** The objects whose keys begin with `prefix`, in any order. */
  list(prefix: string, signal?: AbortSignal): AsyncIterable<StoredObject>;
  /** Closes idle connections. */
  close(): void;
}

/** `missing`: no such object. `invalid`: wrong settings, or an object that Samsa cannot use. `failed`: any other reason. */
export type StoreErrorKind = 'missing' | 'unreachable' | 'denied' | 'full' | 'invalid' | 'failed';

export class StoreError extends Error {
  override readonly name = 'StoreError';
  readonly kind: StoreErrorKind;

  constructor(kind: StoreErrorKind, message: string, options?: ErrorOptions) {
    super(message, options);
    this.kind = kind;
  }
}

export function missingObject(store: Store, key: string): StoreError {
  return new StoreError(
    'missing',
    `${store.name} has no object ${key}. Check that all brokers use the same store, and that nothing else deletes objects in it`,
  );
}

export function bytesSource(bytes: Buffer): Source {
  return { sizeBytes: bytes.length, read: async (position, length) => bytes.subarray(position, position + length) };
}

/** Fills `bytes` from a position of a file, and returns them. Throws if the file ends before. */
export async function fill(bytes: Buffer, file: File, position: number): Promise<Buffer> {
  for (let filled = 0; filled < bytes.length; ) {
    const count = await file.read(bytes, filled, bytes.length - filled, position + filled);
    if (count === 0) throw new Error(`${file.path} ends after ${position + filled} bytes`);
    filled += count;
  }
  return bytes;
}

/** The content of a source in pieces, at the pace of the options. */
export async function* piecesOf(source: Source, { signal, pace }: PutOptions = {}): AsyncGenerator<Buffer> {
  signal?.throwIfAborted();
  for (let position = 0; position < source.sizeBytes; position += PIECE_BYTES) {
    const length = Math.min(PIECE_BYTES, source.sizeBytes - position);
    await pace?.(length);
    signal?.throwIfAborted();
    yield await source.read(position, length);
  }
}
