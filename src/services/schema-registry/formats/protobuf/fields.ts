/** Field helpers shared by the value encoder and decoder. */
import protobuf from 'protobufjs';

/** The JSON property that holds any fields that the schema does not declare, as their base64-encoded wire format. */
export const UNKNOWN_FIELDS = '@unknown';
/** The maximum nesting depth of messages, which matches the recursion limit of the official Protobuf libraries. */
export const MAX_MESSAGE_DEPTH = 100;

export const WireType = { VARINT: 0, I64: 1, LEN: 2, START_GROUP: 3, END_GROUP: 4, I32: 5 } as const;

/** The integer types. Each name is also a method of the protobufjs reader and writer. */
export const INTEGERS = {
  int32: { bits: 32, isSigned: true },
  sint32: { bits: 32, isSigned: true },
  sfixed32: { bits: 32, isSigned: true },
  uint32: { bits: 32, isSigned: false },
  fixed32: { bits: 32, isSigned: false },
  int64: { bits: 64, isSigned: true },
  sint64: { bits: 64, isSigned: true },
  sfixed64: { bits: 64, isSigned: true },
  uint64: { bits: 64, isSigned: false },
  fixed64: { bits: 64, isSigned: false },
} as const;

export function isInteger(type: string): type is keyof typeof INTEGERS {
  return Object.hasOwn(INTEGERS, type);
}

export function wireTypeOf(scalar: string): number {
  return Reflect.get(protobuf.types.basic, scalar) ?? WireType.LEN;
}
