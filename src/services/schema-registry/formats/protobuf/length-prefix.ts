/** A message that follows its length as a varint, as Java's `writeDelimitedTo` writes it. */
import protobuf from 'protobufjs';
import { uvarintSize } from '../../../../../protocol/wire/writer.ts';
import type { Frame } from '../format.ts';
import { WireType } from './fields.ts';
import type { MessagePlan } from './plan.ts';
import { aimed, type Span, type WireField, wireFields } from './wire-fields.ts';

const Fit = { INVALID: 0, HAS_UNKNOWN_FIELDS: 1, EXACT: 2 } as const;

export function lengthPrefixFrame({ byNumber }: MessagePlan): Frame {
  const reader = protobuf.Reader.create(Buffer.alloc(0));
  const fitOf = (span: Span): number => {
    try {
      const all = wireFields(reader, span, byNumber);
      if (!all.every(hasDeclaredWireType)) return Fit.INVALID;
      return all.every(({ field }) => field !== undefined) ? Fit.EXACT : Fit.HAS_UNKNOWN_FIELDS;
    } catch {
      return Fit.INVALID;
    }
  };

  return {
    name: 'length-prefix',
    header: (dataBytes) => protobuf.Writer.create().uint32(dataBytes).finish(),
    dataStart(bytes, start, end, isExpected) {
      let last = start;
      while (last < end && bytes[last]! >= 0x80) last++;
      const whole = { bytes, start, end };
      const data = { bytes, start: last + 1, end };
      const isLength = last < end && uvarintSize(end - data.start) === data.start - start;
      if (!isLength || aimed(reader, whole).uint32() !== end - data.start) return start;

      // The first tag of a message can equal the length of the rest, so the better fit decides.
      return isExpected || fitOf(data) > fitOf(whole) ? data.start : start;
    },
  };
}

function hasDeclaredWireType({ field, wireType }: WireField): boolean {
  return field === undefined || wireType === field.value.wireType || (field.isRepeated && wireType === WireType.LEN);
}
