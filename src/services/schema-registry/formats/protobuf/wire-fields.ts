/** Splits an encoded Protobuf message into its fields, without copying them. */
import type protobuf from 'protobufjs';
import { invalidValue } from '../../errors.ts';
import { WireType } from './fields.ts';
import type { FieldPlan, ValuePlan } from './plan.ts';

/** A range of a buffer. It is much cheaper to create than a view. */
export interface Span {
  readonly bytes: Buffer;
  readonly start: number;
  readonly end: number;
}

/** One occurrence of a field in a message. Its span is the payload, without the tag, length or end-group tag. */
export interface WireField extends Span {
  readonly number: number;
  readonly wireType: number;
  /** Undefined if the message type does not declare the field. */
  readonly field: FieldPlan | undefined;
  /** The bounds of the complete field. */
  readonly tagStart: number;
  readonly fieldEnd: number;
}

const EMPTY: Span = { bytes: Buffer.alloc(0), start: 0, end: 0 };
/** A zero of any numeric type. */
const ZERO: Span = { bytes: Buffer.alloc(8), start: 0, end: 8 };

/** Points a reader at a span, and returns it. */
export function aimed(reader: protobuf.Reader, { bytes, start, end }: Span): protobuf.Reader {
  reader.buf = bytes;
  reader.pos = start;
  reader.len = end;
  return reader;
}

/** Throws if the bytes are not valid Protobuf wire format. */
export function wireFields(
  reader: protobuf.Reader,
  span: Span,
  byNumber?: ReadonlyMap<number, FieldPlan>,
): WireField[] {
  const { bytes } = span;
  const all: WireField[] = [];
  aimed(reader, span);
  while (reader.pos < reader.len) {
    const tagStart = reader.pos;
    const tag = reader.tag();
    const number = tag >>> 3;
    const wireType = tag & 7;
    const afterTag = reader.pos;
    if (wireType === WireType.LEN) reader.uint32();
    const start = reader.pos;
    reader.pos = afterTag;
    reader.skipType(wireType, 0, number);

    const fieldEnd = reader.pos;
    // Exclude a group's end tag from the payload. The end tag has the same length as the start tag.
    const end = fieldEnd - (wireType === WireType.START_GROUP ? afterTag - tagStart : 0);
    all.push({ bytes, start, end, number, wireType, field: byNumber?.get(number), tagStart, fieldEnd });
  }
  return all;
}

/**
 * Combines the occurrences of a singular field, from `from` up to `to`, as the Protobuf specification requires: messages
 * are merged, and the last scalar value wins. If there are no occurrences, the result is the zero value.
 */
export function merged(value: ValuePlan, all: readonly WireField[], from: number, to: number): Span {
  const { kind, wireType } = value;
  for (let at = from; at < to; at++) checkWireType(all[at]!, value);
  if (from === to) return kind === 'message' || wireType === WireType.LEN ? EMPTY : ZERO;
  return kind === 'message' && to - from > 1 ? concatenated(all.slice(from, to)) : all[to - 1]!;
}

export function checkWireType({ number, wireType }: WireField, value: ValuePlan): void {
  if (wireType !== value.wireType) throw invalidValue(`field ${number} has unexpected wire type ${wireType}`);
}

function concatenated(spans: readonly Span[]): Span {
  const all = Buffer.concat(spans.map(({ bytes, start, end }) => bytes.subarray(start, end)));
  return { bytes: all, start: 0, end: all.length };
}
