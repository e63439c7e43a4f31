/** A message that follows its length as a varint, as Java's `writeDelimitedTo` writes it. */
import protobuf from 'protobufjs';
import { uvarintSize } from '../../../../../protocol/wire/writer.ts';
import { JsonIndex } from '../bytes/json-index.ts';
import { Output, ValueTooLargeError } from '../bytes/output.ts';
import type { Frame } from '../format.ts';
import { Decoder } from './decode.ts';
import { encodeProtobuf } from './encode.ts';
import { UNKNOWN_FIELDS } from './fields.ts';
import type { MessagePlan } from './plan.ts';
import { aimed, type Span } from './wire-fields.ts';

/** Bytes that decode to this much JSON are a message, so a trial need not read on. */
const MAX_TRIAL_BYTES = 16 * 1024;

export function lengthPrefixFrame(plan: MessagePlan): Frame {
  const reader = protobuf.Reader.create(Buffer.alloc(0));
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
      const fit = isExpected ? 'invalid' : fitOf(plan, whole);
      return fit === 'invalid' || (fit === 'irregular' && fitOf(plan, data) === 'regular') ? data.start : start;
    },
    fits: (bytes, start, end) => fitOf(plan, { bytes, start, end }) !== 'invalid',
  };
}

/** A message is regular if it has no unknown fields, and its fields are encoded as a serializer would encode them. */
function fitOf(plan: MessagePlan, span: Span): 'invalid' | 'irregular' | 'regular' {
  const json = new Output();
  const encoded = new Output();
  json.limitTo(MAX_TRIAL_BYTES);
  try {
    new Decoder(json, false).message(plan, span, 0);
    const text = json.bytes.toString('utf8', 0, json.length);
    if (text.includes(`"${UNKNOWN_FIELDS}":`)) return 'irregular';
    encodeProtobuf(plan, JsonIndex.of(text), encoded);
  } catch (failure) {
    return failure instanceof ValueTooLargeError ? 'irregular' : 'invalid';
  }
  return encoded.bytes.compare(span.bytes, span.start, span.end, 0, encoded.length) === 0 ? 'regular' : 'irregular';
}
