/** Avro's single-object encoding (https://avro.apache.org/docs/1.12.0/specification/#single-object-encoding). */
import type { Frame } from '../format.ts';
import type { AvroType } from './types.ts';

const MARKER = [0xc3, 0x01];
const HEADER_BYTES = MARKER.length + 8;
/** The polynomial of the 64-bit Rabin fingerprint, and the fingerprint of no bytes. */
const EMPTY = 0xc15d213aa4d7a795n;

export function singleObjectFrame(type: AvroType): Frame {
  const header = Buffer.alloc(HEADER_BYTES, Buffer.from(MARKER));
  header.writeBigUInt64LE(fingerprintOf(JSON.stringify(parsingForm(type, new Set()))), MARKER.length);

  return {
    name: 'single-object',
    header: () => header,
    dataStart(bytes, start, end) {
      if (bytes[start] !== MARKER[0] || end - start < HEADER_BYTES) return start;
      return header.compare(bytes, start, start + HEADER_BYTES) === 0 ? start + HEADER_BYTES : start;
    },
    whyForeign(bytes, start, end) {
      if (end - start < HEADER_BYTES || MARKER.some((byte, at) => bytes[start + at] !== byte)) return undefined;
      const fingerprint = bytes.toString('hex', start + MARKER.length, start + HEADER_BYTES);
      return `it is a single object of another schema, whose fingerprint is ${fingerprint}`;
    },
  };
}

/** Returns the specification's Parsing Canonical Form, which has only what affects the encoding. */
function parsingForm(type: AvroType, written: Set<AvroType>): unknown {
  const formOf = (inner: AvroType): unknown => parsingForm(inner, written);
  if (type.kind === 'union') return type.branches.map(formOf);
  if ('items' in type) return { type: type.kind, [type.kind === 'map' ? 'values' : 'items']: formOf(type.items) };
  if (!('fullName' in type)) return type.kind;
  if (written.has(type)) return type.fullName;

  written.add(type);
  const named = { name: type.fullName, type: type.kind };
  if (type.kind === 'enum') return { ...named, symbols: type.symbols };
  if (type.kind === 'fixed') return { ...named, size: type.size };
  const fields = [...type.fields.values()].map((field) => ({ name: field.name, type: formOf(field.type) }));
  return { ...named, fields };
}

function fingerprintOf(text: string): bigint {
  let value = EMPTY;
  for (const byte of Buffer.from(text)) {
    value ^= BigInt(byte);
    for (let bit = 0; bit < 8; bit++) value = (value >> 1n) ^ ((value & 1n) === 0n ? 0n : EMPTY);
  }
  return value;
}
