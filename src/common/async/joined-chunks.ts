import type { Readable } from 'node:stream';

/**
 * Iterates over a byte stream, and joins the chunks that are already buffered, up to the stream's high-water mark. Node
 * 26 yields them one by one, which is slow for a caller that waits for a round trip after each.
 */
export async function* joinedChunks(stream: Readable): AsyncGenerator<Buffer> {
  for await (const chunk of stream as AsyncIterable<Buffer>) {
    // A read above the mark would raise it.
    const size = Math.min(stream.readableLength, stream.readableHighWaterMark - chunk.length);
    const rest: Buffer | null = size > 0 ? stream.read(size) : null;
    yield rest === null ? chunk : Buffer.concat([chunk, rest]);
  }
}
