/** Converts single values with a parsed schema, as the sandbox's tasks do for a batch. */
import { Output } from '../../../src/services/schema-registry/formats/bytes/output.ts';
import { type ConversionOptions, Converter } from '../../../src/services/schema-registry/formats/conversion.ts';
import type { Decode, Encode, ParsedSchema } from '../../../src/services/schema-registry/formats/format.ts';

export function decode(schema: ParsedSchema, bytes: Buffer, maxBytes = 1e6): string {
  return convert((output) => schema.decoder(output), bytes, maxBytes).toString();
}

export function encode(schema: ParsedSchema, json: string | Buffer, message?: string, maxBytes = 1e6): Buffer {
  return convert((output) => schema.encoder(output, message), Buffer.from(json), maxBytes);
}

/** Like `encode`, but with the conversion of values to the types of their fields. */
export function load(schema: ParsedSchema, json: string, options?: ConversionOptions): Buffer {
  const start = (output: Output) =>
    new Converter(options).around(schema.encoder(output), output, () => schema.valueType());
  return convert(start, Buffer.from(json), 1e6);
}

/** The value has neighbours in both buffers, which would change the result if they were read or overwritten. */
function convert(start: (output: Output) => Decode | Encode, bytes: Buffer, maxBytes: number): Buffer {
  const neighbour = Buffer.from('1"');
  const output = new Output(1);
  output.copy(neighbour);
  output.limitTo(maxBytes);
  start(output)(Buffer.concat([neighbour, bytes, neighbour]), neighbour.length, neighbour.length + bytes.length);
  output.checkLimit();
  return output.bytes.subarray(neighbour.length, output.length);
}
