import { pack } from '../../packed.ts';
import type { JsonIndex, Node } from './json-index.ts';
import type { Output } from './output.ts';
import { haveSameBytes } from './repeats.ts';

/** A lookup compares this many names as bytes before it makes a string to look up. */
const GUESSES = 8;

/** The field names or enum symbols of a type, prepared for finding them in JSON text and for writing them. */
export class Names {
  readonly all: readonly string[];
  readonly #indexes = new Map<string, number>();
  /** Each name as `,"name":`. */
  readonly #bytes: Uint8Array;
  readonly #bounds: Uint32Array;

  constructor(names: readonly string[]) {
    const { bytes, bounds } = pack(names.map((name) => Buffer.from(`,${JSON.stringify(name)}:`)));
    this.all = names;
    this.#bytes = bytes;
    this.#bounds = bounds;
    for (const [index, name] of names.entries()) if (!this.#indexes.has(name)) this.#indexes.set(name, index);
  }

  /**
   * Returns an index of the name that a JSON string has, or -1.
   * @param guess where to look first, because properties usually come in the order of the schema
   */
  indexOf(json: JsonIndex, string: Node, guess: number): number {
    const bounds = this.#bounds;
    const start = json.start(string);
    const end = json.end(string);
    const last = Math.min(guess + GUESSES, bounds.length - 1);
    for (let index = guess; index < last; index++) {
      if (haveSameBytes(json.bytes, start, end, this.#bytes, bounds[index]! + 2, bounds[index + 1]! - 2)) return index;
    }
    return this.find(json.text(string));
  }

  /** Returns the first index of a name, or -1. */
  find(name: string): number {
    return this.#indexes.get(name) ?? -1;
  }

  writeString(output: Output, index: number): void {
    output.copy(this.#bytes, this.#bounds[index]! + 1, this.#bounds[index + 1]! - 1);
  }

  /** Writes a property name with its colon, and the comma that precedes all but the first. */
  writeKey(output: Output, index: number, isFirst: boolean): void {
    output.copy(this.#bytes, this.#bounds[index]! + (isFirst ? 1 : 0), this.#bounds[index + 1]!);
  }
}
