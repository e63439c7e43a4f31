import { invalidValue } from '../errors.ts';
import type { Framing, PlainUse } from '../wire.ts';
import type { Output } from './bytes/output.ts';
import type { Frame, ParsedSchema } from './format.ts';

/** How a schema applies to values that have no schema ID: their message type, and the header before their data. */
export class PlainLayout {
  /** Protobuf only: the full name of the message type. */
  readonly message: string | undefined;
  readonly frame: Frame | undefined;
  readonly #named: Framing | undefined;
  #isExpected: boolean;

  /** Throws if the message type is unknown or ambiguous, or if the schema's format does not have the framing. */
  constructor(schema: ParsedSchema, { message, framing }: PlainUse) {
    this.message = schema.plainMessageType?.(message);
    this.#named = framing;
    this.#isExpected = framing !== undefined;
    if (framing === 'none') return;

    this.frame = schema.frame?.(this.message);
    if (framing !== undefined && framing !== this.frame?.name) {
      throw invalidValue(`the framing ${framing} is only for ${framing === 'single-object' ? 'Avro' : 'Protobuf'}`);
    }
  }

  /**
   * Lets the values of a batch decide for each other. A value can fit its schema with and without a header, so if all
   * can have one, and one certainly has, all are read with it.
   */
  learnFrom(bytes: Buffer, bounds: Uint32Array): void {
    const { frame } = this;
    if (frame === undefined || this.#isExpected) return;

    const starts = bounds.subarray(0, -1);
    const hasHeader = (start: number, index: number) =>
      frame.dataStart(bytes, start, bounds[index + 1]!, false) > start;
    const mayHaveHeader = (start: number, index: number) => {
      const end = bounds[index + 1]!;
      const dataStart = frame.dataStart(bytes, start, end, true);
      return dataStart > start && frame.fits?.(bytes, dataStart, end) !== false;
    };
    this.#isExpected = starts.every(mayHaveHeader) && starts.some(hasHeader);
  }

  /** Returns where a value's data starts. Throws if it lacks the framing that was named. */
  dataStart(bytes: Buffer, start: number, end: number): number {
    if (this.frame === undefined) return start;
    const dataStart = this.frame.dataStart(bytes, start, end, this.#isExpected);
    if (dataStart > start || this.#named === undefined) return dataStart;
    throw invalidValue(`it does not have the framing ${this.#named}`);
  }

  /** Puts the header of the framing that was named before the data that was written from `start`. */
  addHeader(output: Output, start: number): void {
    if (this.frame === undefined || this.#named === undefined) return;
    const header = this.frame.header(output.length - start);
    output.reserve(header.length).copyWithin(start + header.length, start, output.length);
    output.bytes.set(header, start);
    output.length += header.length;
  }
}
