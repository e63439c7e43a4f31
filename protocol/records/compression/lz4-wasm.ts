/**
 * Decompresses LZ4 blocks with liblz4, which Java uses too, in the WebAssembly build of `@foxglove/wasm-lz4`. The
 * package's JavaScript is unsuitable: it initializes asynchronously, installs process-wide error handlers, and cannot
 * recover from malformed data. Its version is pinned, because this file relies on the module's minified names.
 */
import { packageRequire } from '../package-require.ts';
import { markReused } from './reused-memory.ts';
import { instantiateFile } from './webassembly.ts';

/**
 * Decompresses one block. The result is valid only until the next call.
 * @param blockBytes the maximum block size that the frame declares
 * @returns undefined if the block is malformed, or expands to more than `blockBytes`
 */
export type Lz4BlockDecoder = (block: Buffer, blockBytes: number) => Buffer | undefined;

interface Exports {
  readonly c: { readonly buffer: ArrayBuffer; grow(pages: number): void };
  readonly d: () => void;
  readonly e: (bytes: number) => number;
  readonly h: (context: number, to: number, capacity: number, from: number, size: number) => number;
  readonly i: () => number;
}

const KIB = 1024;
const PAGE_BYTES = 64 * KIB;
const MAX_BLOCK_BYTES = 4096 * KIB;

/** The module reads only frames, so each block is wrapped in one. These are the frame headers, by block size. */
const HEADERS = new Map([
  [64 * KIB, Buffer.from('04224d18604082', 'hex')],
  [256 * KIB, Buffer.from('04224d186050fb', 'hex')],
  [1024 * KIB, Buffer.from('04224d18606051', 'hex')],
  [MAX_BLOCK_BYTES, Buffer.from('04224d18607073', 'hex')],
]);
/** A frame's header, the size of its block, and its end mark. */
const FRAME_OVERHEAD_BYTES = 15;
const EMPTY_BLOCK = Buffer.of(0);

/** Throws if the package is not installed, or if the runtime has no WebAssembly. */
export function wasmLz4(): Lz4BlockDecoder {
  const path = packageRequire().resolve('@foxglove/wasm-lz4/dist/wasm-lz4.wasm');
  const refuseToGrow = (): number => 0;
  const memcpy = (to: number, from: number, size: number): void => void heap.copyWithin(to, from, from + size);
  const { exports } = instantiateFile<Exports>(path, { a: { a: refuseToGrow, b: memcpy } });
  const { c: memory, d: initialize, e: malloc, h: decompressFrame, i: createContext } = exports;

  // Reserve the input, the output and liblz4's two buffers. Only the pages that are used take memory.
  memory.grow((4 * MAX_BLOCK_BYTES) / PAGE_BYTES);
  const heap = markReused(Buffer.from(memory.buffer));
  initialize();
  const context = createContext();
  const input = malloc(MAX_BLOCK_BYTES + FRAME_OVERHEAD_BYTES);
  const output = malloc(MAX_BLOCK_BYTES);

  /** Returns the size of the output, or −1. */
  function decode(block: Buffer, blockBytes: number): number {
    const header = HEADERS.get(blockBytes)!;
    heap.set(header, input);
    const blockStart = heap.writeUInt32LE(block.length, input + header.length);
    heap.set(block, blockStart);
    const frameEnd = heap.writeUInt32LE(0, blockStart + block.length);
    return decompressFrame(context, output, blockBytes, input, frameEnd - input);
  }

  // An error leaves the context in the middle of a frame, and the module exports no way to reset or free it. So save
  // its bytes, which end where the next allocation starts, once it has allocated the buffers for the largest blocks.
  decode(EMPTY_BLOCK, MAX_BLOCK_BYTES);
  const cleanContext = new Uint8Array(heap.subarray(context, input));

  return (block, blockBytes) => {
    const size = decode(block, blockBytes);
    if (size >= 0) return heap.subarray(output, output + size);
    heap.set(cleanContext, context);
    return undefined;
  };
}
