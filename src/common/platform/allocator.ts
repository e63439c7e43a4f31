import { cFunction } from './native.ts';

/** Parameters of `mallopt`. */
const M_TRIM_THRESHOLD = -1;
const M_MMAP_THRESHOLD = -3;
const MAPPED_BYTES = 4 * 1024 ** 2;

/**
 * Makes the process return buffers above 4 MiB to the operating system when they are freed. Once glibc has seen large
 * buffers, it would otherwise keep 64 MiB or more for each thread that has used them.
 */
export function returnLargeBuffers(): void {
  if (process.platform !== 'linux') return;
  // Other C libraries neither have this function nor need it.
  const mallopt = cFunction<(parameter: number, value: number) => number>('int mallopt(int, int)');
  mallopt?.(M_MMAP_THRESHOLD, MAPPED_BYTES);
  mallopt?.(M_TRIM_THRESHOLD, 2 * MAPPED_BYTES);
}
