/**
 * Converts Protobuf's binary encoding to its JSON mapping (https://protobuf.dev/programming-guides/json/). Unknown
 * fields are kept, and fields without presence are printed even if they have their default value. Throws for values
 * that JSON cannot represent losslessly (ADR 0074).
 */
import protobuf from 'protobufjs';
import { Token } from '../../../../common/json/json-scanner.ts';
import { invalidValue } from '../../errors.ts';
import { endMap, writeFloat, writeInteger, writeQuoted, writeString } from '../bytes/json-output.ts';
import type { Output } from '../bytes/output.ts';
import { MAX_MESSAGE_DEPTH, UNKNOWN_FIELDS, WireType } from './fields.ts';
import {
  type EnumPlan,
  type FieldPlan,
  fieldOf,
  isPackable,
  type MessagePlan,
  messagePlanOf,
  planOfUrl,
  type ValuePlan,
} from './plan.ts';
import { TEXT_TYPES, writeTimestamp } from './well-known.ts';
import { aimed, checkWireType, merged, type Span, type WireField, wireFields } from './wire-fields.ts';

/** Decodes Protobuf messages, including the well-known types, to JSON text. */
export class Decoder {
  readonly #output: Output;
  readonly #usesDeclaredNames: boolean;
  readonly #reader = protobuf.Reader.create(Buffer.alloc(0));

  constructor(output: Output, usesDeclaredNames: boolean) {
    this.#output = output;
    this.#usesDeclaredNames = usesDeclaredNames;
  }

  message(plan: MessagePlan, span: Span, depth: number): void {
    if (depth > MAX_MESSAGE_DEPTH) throw invalidValue(`it is nested more than ${MAX_MESSAGE_DEPTH} levels deep`);
    const all = wireFields(this.#reader, span, plan.byNumber);
    const known = isCanonical(all) ? all : canonical(all);
    const unknown = known === all ? undefined : unknownBytes(all);
    if (plan.wellKnown !== undefined) {
      if (unknown !== undefined) throw invalidValue(`a ${plan.name} has unknown fields`);
      this.#wellKnown(plan, known, depth);
      return;
    }

    const output = this.#output;
    output.byte(Token.BRACE);
    const start = output.length;
    this.#fields(plan, known, depth);
    if (unknown !== undefined) {
      output.ascii(`${output.length > start ? ',' : ''}"${UNKNOWN_FIELDS}":`);
      writeQuoted(output, unknown.toString('base64'));
    }
    output.byte(Token.END_BRACE);
  }

  /** Writes the fields that are present and those without presence. Both lists are in the order of their numbers. */
  #fields({ fields, names, required, withoutPresence }: MessagePlan, known: readonly WireField[], depth: number): void {
    const firstName = this.#usesDeclaredNames ? fields.length : 0;
    let requiredCount = 0;
    for (let at = 0, implicit = 0; at < known.length || implicit < withoutPresence.length;) {
      const isFirst = at + implicit === 0;
      let field = at < known.length ? known[at]!.field! : withoutPresence[implicit]!;
      if (implicit < withoutPresence.length && withoutPresence[implicit]!.index <= field.index) {
        field = withoutPresence[implicit++]!;
      }

      const from = at;
      while (at < known.length && known[at]!.field === field) at++;
      if (field.isRequired && at > from) requiredCount++;
      names.writeKey(this.#output, firstName + field.index, isFirst);
      this.#field(field, known, from, at, depth);
    }
    if (requiredCount < required.length) throw invalidValue('a required field is missing');
  }

  /** Writes the value of a field, whose occurrences are those of `all` from `from` up to `to`. */
  #field(field: FieldPlan, all: readonly WireField[], from: number, to: number, depth: number): void {
    const { key, value } = field;
    if (key !== undefined) this.#map(key, value, all.slice(from, to), depth);
    else if (field.isRepeated) this.#list(value, all, from, to, depth);
    else this.#value(value, merged(value, all, from, to), depth);
  }

  #list(value: ValuePlan, all: readonly WireField[], from: number, to: number, depth: number): void {
    const output = this.#output;
    output.byte(Token.BRACKET);
    const start = output.length;
    for (let at = from; at < to; at++) {
      // Parsers must accept both packed and unpacked encoding, regardless of what the schema declares.
      if (all[at]!.wireType === WireType.LEN && isPackable(value)) {
        for (const reader = aimed(this.#reader, all[at]!); reader.pos < reader.len;) {
          if (output.length > start) output.byte(Token.COMMA);
          this.#number(value, reader);
        }
      } else {
        if (output.length > start) output.byte(Token.COMMA);
        this.#value(value, merged(value, all, at, at + 1), depth);
      }
    }
    output.byte(Token.END_BRACKET);
  }

  #map(key: ValuePlan, value: ValuePlan, entries: readonly WireField[], depth: number): void {
    const output = this.#output;
    const needsQuotes = key.kind === 'bool' || (key.kind === 'integer' && key.plan.bits === 32);
    const keys: number[] = [];
    output.byte(Token.BRACE);
    for (const entry of entries) {
      if (entry.wireType !== WireType.LEN) throw invalidValue('a map entry is not a message');
      const parts = wireFields(this.#reader, entry);
      if (parts.length !== 2 || parts[0]!.number !== 1) parts.sort((a, b) => a.number - b.number);
      if (parts.some(({ number }) => number > 2)) throw invalidValue('a map entry has unknown fields');
      let keyCount = 0;
      while (keyCount < parts.length && parts[keyCount]!.number === 1) keyCount++;

      if (keys.length > 0) output.byte(Token.COMMA);
      const start = output.length;
      if (needsQuotes) output.byte(Token.STRING);
      this.#value(key, merged(key, parts, 0, keyCount), depth);
      if (needsQuotes) output.byte(Token.STRING);
      keys.push(start, output.length);

      output.byte(Token.COLON);
      this.#value(value, merged(value, parts, keyCount, parts.length), depth);
    }
    endMap(output, keys);
  }

  #value(value: ValuePlan, span: Span, depth: number): void {
    const { bytes, start, end } = span;
    if (value.kind === 'string') writeString(this.#output, bytes, start, end);
    else if (value.kind === 'message') this.message(messagePlanOf(value), span, depth + 1);
    else if (value.kind === 'bytes') writeQuoted(this.#output, bytes.toString('base64', start, end));
    else this.#number(value, aimed(this.#reader, span));
  }

  #number(value: ValuePlan, reader: protobuf.Reader): void {
    const output = this.#output;
    if (value.kind === 'integer') this.#integer(reader[value.type]());
    else if (value.kind === 'enum') this.#enum(value.plan, reader.int32());
    else if (value.kind === 'float') writeFloat(output, reader.float(), 'float');
    else if (value.kind === 'double') writeFloat(output, reader.double(), 'double');
    else output.ascii(reader.bool() ? 'true' : 'false');
  }

  /** An integer of a 64-bit type is written as a string. */
  #integer(value: number | protobuf.Long): void {
    const output = this.#output;
    if (typeof value === 'number') {
      writeInteger(output, value);
      return;
    }

    const number = nearestNumber(value);
    output.byte(Token.STRING);
    if (Number.isSafeInteger(number)) writeInteger(output, number);
    else output.ascii(String((BigInt(highOf(value)) << 32n) + BigInt(value.low >>> 0)));
    output.byte(Token.STRING);
  }

  #enum({ names, indexes, isNullValue }: EnumPlan, number: number): void {
    const index = indexes.get(number);
    if (isNullValue && number === 0) this.#output.ascii('null');
    else if (index === undefined) writeInteger(this.#output, number);
    else names.writeString(this.#output, index);
  }

  #wellKnown(plan: MessagePlan, known: readonly WireField[], depth: number): void {
    if (plan.wellKnown === 'Timestamp') this.#timestamp(plan, known);
    else if (TEXT_TYPES.has(plan.name)) this.#textType(plan, known, depth);
    else if (plan.wellKnown === 'Any') this.#any(plan, known, depth);
    else if (plan.wellKnown === 'Value') this.#jsonValue(plan, known, depth);
    else this.#fieldByNumber(plan, 1, known, depth);
  }

  #timestamp({ fields }: MessagePlan, known: readonly WireField[]): void {
    const secondsCount = known.findLastIndex(({ number }) => number === 1) + 1;
    const seconds = aimed(this.#reader, merged(fields[0]!.value, known, 0, secondsCount)).int64();
    const nanos = aimed(this.#reader, merged(fields[1]!.value, known, secondsCount, known.length)).int32();
    writeTimestamp(this.#output, nearestNumber(seconds), nanos);
  }

  #textType(plan: MessagePlan, known: readonly WireField[], depth: number): void {
    const textType = TEXT_TYPES.get(plan.name)!;
    const values = plan.fields.slice(0, 2).map(({ number }) => this.#parsedField(plan, number, known, depth));
    const text = textType.print(values[0], values[1]);
    // Check that the text parses back to the same value. Some values have no text form: `nanos` can be out of range,
    // and a FieldMask path can contain uppercase letters.
    const plain = (each: unknown) => (Array.isArray(each) ? each : Number(each));
    if (JSON.stringify(textType.parse(text)?.map(plain)) !== JSON.stringify(values.map(plain))) {
      throw invalidValue(`invalid ${plan.name} value`);
    }
    this.#output.copy(Buffer.from(JSON.stringify(text)));
  }

  #any(plan: MessagePlan, known: readonly WireField[], depth: number): void {
    const output = this.#output;
    if (known.length === 0) {
      output.ascii('{}');
      return;
    }

    const url = this.#parsedField(plan, 1, known, depth);
    if (typeof url !== 'string') throw invalidValue('the type URL of an Any is not a string');
    output.copy(Buffer.from(`{"@type":${JSON.stringify(url)}`));

    const inner = planOfUrl(plan, url);
    // An `Any` usually holds a type that the schema does not import, so none of its fields are known.
    if (inner === undefined) {
      output.ascii(`,"${UNKNOWN_FIELDS}":`);
      this.#fieldByNumber(plan, 2, known, depth);
      output.byte(Token.END_BRACE);
      return;
    }

    const parts = known.filter(({ number }) => number === 2);
    if (inner.wellKnown !== undefined) output.ascii(',"value":');
    const start = output.length;
    this.message(inner, merged(fieldOf(plan, 2).value, parts, 0, parts.length), depth + 1);
    if (inner.wellKnown !== undefined) output.byte(Token.END_BRACE);
    // The message's fields continue the object that has the type URL.
    else if (output.length > start + '{}'.length) output.bytes[start] = Token.COMMA;
    else output.bytes[--output.length - 1] = Token.END_BRACE;
  }

  #jsonValue(plan: MessagePlan, known: readonly WireField[], depth: number): void {
    // Google's libraries also print a value of no kind as null, which is field 1.
    const number = known[0]?.number ?? 1;
    const start = this.#output.length;
    this.#fieldByNumber(plan, number, known, depth);
    const first = String.fromCharCode(this.#output.bytes[start] ?? 0);
    // Reject values that would not survive a round trip through JSON: NaN would become a string, and an unknown
    // `NullValue` would become a number.
    if ((number === 1 && first !== 'n') || (number === 2 && first === '"')) {
      throw invalidValue('a google.protobuf.Value cannot be represented as JSON');
    }
  }

  #fieldByNumber(plan: MessagePlan, number: number, known: readonly WireField[], depth: number): void {
    const own = known.filter((each) => each.number === number);
    this.#field(fieldOf(plan, number), own, 0, own.length, depth);
  }

  /** Returns the value of a field, and leaves nothing in the output. */
  #parsedField(plan: MessagePlan, number: number, known: readonly WireField[], depth: number): unknown {
    const output = this.#output;
    const start = output.length;
    this.#fieldByNumber(plan, number, known, depth);
    const text = output.bytes.toString('utf8', start, output.length);
    output.length = start;
    return JSON.parse(text);
  }
}

/** Whether all fields are known and in order, and none can have replaced another of its oneof. */
function isCanonical(all: readonly WireField[]): boolean {
  let lastNumber = 0;
  let oneofCount = 0;
  for (const { field, number } of all) {
    if (field === undefined || number < lastNumber) return false;
    if (field.oneof !== undefined) oneofCount++;
    lastNumber = number;
  }
  return oneofCount <= 1;
}

/** Returns the known fields in order. A field of a oneof replaces all earlier ones, unless they are the same field. */
function canonical(all: readonly WireField[]): WireField[] {
  const lastOf = new Map<number, FieldPlan | null>();
  const kept = all.toReversed().filter((each) => {
    const { field } = each;
    if (field?.oneof === undefined) return field !== undefined;
    checkWireType(each, field.value);
    const isKept = !lastOf.has(field.oneof) || lastOf.get(field.oneof) === field;
    lastOf.set(field.oneof, isKept ? field : null);
    return isKept;
  });
  return kept.reverse().sort((a, b) => a.number - b.number);
}

function unknownBytes(all: readonly WireField[]): Buffer | undefined {
  const unknown = all.filter(({ field }) => field === undefined);
  if (unknown.length === 0) return undefined;
  return Buffer.concat(unknown.map(({ bytes, tagStart, fieldEnd }) => bytes.subarray(tagStart, fieldEnd)));
}

function highOf({ high, unsigned }: protobuf.Long): number {
  return unsigned ? high >>> 0 : high;
}

function nearestNumber(value: protobuf.Long): number {
  return highOf(value) * 2 ** 32 + (value.low >>> 0);
}
