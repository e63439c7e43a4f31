/**
 * A list of byte strings in one buffer. Values cross to the sandbox and back in this form, because cloning an array for
 * each value costs more than converting it.
 */
export interface Packed {
  /** It must have an `ArrayBuffer` of its own, because posting a view to another thread clones its whole buffer. */
  readonly bytes: Uint8Array<ArrayBuffer>;
  /** String `n` starts at `bounds[n]` and ends at `bounds[n + 1]`. */
  readonly bounds: Uint32Array;
}

export function pack(strings: readonly Uint8Array[]): Packed {
  const bounds = new Uint32Array(strings.length + 1);
  for (let index = 0; index < strings.length; index++) bounds[index + 1] = bounds[index]! + strings[index]!.length;

  const bytes = Buffer.alloc(bounds[strings.length]!);
  for (let index = 0; index < strings.length; index++) bytes.set(strings[index]!, bounds[index]);
  return { bytes, bounds };
}

export function countOf({ bounds }: Packed): number {
  return bounds.length - 1;
}

/** Returns views of the strings. */
export function unpack({ bytes, bounds }: Packed): Buffer[] {
  const { buffer, byteOffset } = bytes;
  const strings: Buffer[] = [];
  for (let index = 1; index < bounds.length; index++) {
    const start = bounds[index - 1]!;
    strings.push(Buffer.from(buffer, byteOffset + start, bounds[index]! - start));
  }
  return strings;
}
