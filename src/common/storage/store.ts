/**
 * The object storage interface. An object appears atomically. Once `put` resolves, it is durable and the store has
 * confirmed its content, so the local copy may be deleted. A failed operation may still have taken effect. Operations
 * reject with a `StoreError`, the error from their source, or their signal's abort reason.
 */
import { crc32c } from '../../../protocol/records/crc32c.ts';
import { type File, PIECE_BYTES } from '../platform/files/file-system.ts';

/** The content of an object that is being written. */
export interface Source {
  readonly sizeBytes: number;
  /** Returns exactly `length` bytes, in a buffer that is not modified afterwards. */
  read(position: number, length: number): Promise<Buffer>;
}

export interface PutOptions {
  readonly signal?: AbortSignal | undefined;
  /**
   * A throttling callback that limits bandwidth. It is awaited before each chunk is written. Chunks are at most 1 MiB.
   */
  readonly pace?: ((bytes: number) => Promise<void>) | undefined;
  /**
   * Set this for a small object that several processes may write concurrently. Such an object is not read back for
   * verification, because another process may already have overwritten it.
   */
  readonly isShared?: boolean;
}

export interface ByteRange {
  readonly position: number;
  readonly length: number;
  /**
   * A buffer of `length` bytes that the store may read into. The store may keep writing to it even after the read has
   * failed.
   */
  readonly memory?: Buffer;
}

export interface StoredObject {
  readonly key: string;
  readonly sizeBytes: number;
}

/** An object store. Its keys are `/`-separated paths, relative to the store's URL. */
export interface Store {
  /** The URL, for error and log messages. It contains no secrets. */
  readonly name: string;
  put(key: string, source: Source, options?: PutOptions): Promise<void>;
  /**
   * Reads a byte range of an object, or the whole object if no range is given. Returns fewer bytes than requested if
   * the object ends before the end of the range. An object above 64 MiB needs a range.
   */
  read(key: string, range?: ByteRange, signal?: AbortSignal): Promise<Buffer>;
  /**
   * Deletes an object, along with anything left over from an interrupted `put` of the same key. Does nothing if the
   * object does not exist.
   */
  delete(key: string, signal?: AbortSignal): Promise<void>;
  /** The objects whose keys start with `prefix`, in any order. */
  list(prefix: string, signal?: AbortSignal): AsyncIterable<StoredObject>;
  /** Like `list`, but for the partial data of running or interrupted `put` calls, if the store can list it. */
  listUnfinished?(prefix: string, signal?: AbortSignal): AsyncIterable<StoredObject>;
  close(): void;
}

/**
 * Makes an S3 store retry each request through an outage or throttling. The SDK's own retries end within a second,
 * which suits only callers that try again later by themselves.
 */
export interface OutageRetries {
  /** How long to keep retrying after a request's first failure. */
  readonly forMs: number;
  /** Ends the wait for a retry, also in operations that have no signal of their own. */
  readonly signal: AbortSignal;
  /** Called with the first failure of each request that is retried. */
  onRetrying(failure: StoreError): void;
}

/**
 * The kind of a store error. `missing` means that the object does not exist. `invalid` means that the settings are
 * wrong or that Samsa cannot use the object. `failed` covers anything that no other kind does.
 */
export type StoreErrorKind = 'missing' | 'unreachable' | 'denied' | 'full' | 'invalid' | 'failed';

/** An object storage failure. `kind` classifies the cause in the same way for all stores. */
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

/**
 * Fills `bytes` with the file's content starting at `position`, and returns the buffer. Throws if the file ends before
 * the buffer is full.
 */
export async function fill(bytes: Buffer, file: File, position: number): Promise<Buffer> {
  for (let filled = 0; filled < bytes.length;) {
    const count = await file.read(bytes, filled, bytes.length - filled, position + filled);
    if (count === 0) throw new Error(`unexpected end of file in ${file.path} after ${position + filled} bytes`);
    filled += count;
  }
  return bytes;
}

/** Yields the content of a source in chunks, throttled by `pace`. */
export async function* piecesOf(source: Source, { signal, pace }: PutOptions = {}): AsyncGenerator<Buffer> {
  signal?.throwIfAborted();
  for (let position = 0; position < source.sizeBytes; position += PIECE_BYTES) {
    const length = Math.min(PIECE_BYTES, source.sizeBytes - position);
    await pace?.(length);
    signal?.throwIfAborted();
    yield await source.read(position, length);
  }
}

/**
 * Records the lengths and checksums of the data that a `put` has written, so that the object can be verified by reading
 * it back.
 */
export class WrittenContent {
  readonly #parts: { readonly length: number; readonly crc: number }[] = [];

  add(part: Buffer): void {
    this.#parts.push({ length: part.length, crc: crc32c(part) });
  }

  /** Reads the object back from the store, and throws a `StoreError` if it differs from what was written. */
  async confirm(store: Store, key: string, signal: AbortSignal | undefined): Promise<void> {
    const memory = Buffer.allocUnsafe(this.#parts[0]?.length ?? 0);
    let position = 0;
    for (const { length, crc } of this.#parts) {
      const found = await store.read(key, { position, length, memory: memory.subarray(0, length) }, signal);
      if (found.length !== length || crc32c(found) !== crc) {
        const fault = `the ${length} bytes at position ${position} differ from what was written`;
        throw new StoreError(
          'failed',
          `cannot write ${key} in ${store.name}: ${fault}. Check the store and its network`,
        );
      }
      position += length;
    }
  }
}
