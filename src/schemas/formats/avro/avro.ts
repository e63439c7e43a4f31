import { invalidSchema } from '../../errors.ts';
import { Budget, type Incompatibility, type ParsedSchema, type Source, type Steps } from '../format.ts';
import { parseJson, parseValue, printJson } from '../json-tree.ts';
import { CanonicalWriter } from './canonical.ts';
import { avroProblems } from './compatibility.ts';
import { decodeAvro } from './decode.ts';
import { encodeAvro } from './encode.ts';
import { decimalText, scaleOf } from './logical.ts';
import { type AvroType, type NamedType, TypeReader } from './types.ts';

export function* parseAvro({ text, references, isNew, tolerated }: Source): Steps<ParsedSchema> {
  const budget = new Budget();
  const reader = new TypeReader(budget);
  // The same schema may be referenced under several names.
  for (const each of new Set(references.map((reference) => reference.text))) {
    yield* reader.read(yield* parseJson(each, budget));
  }
  const referenced = [...reader.named.values()];
  const type = yield* reader.read(yield* parseJson(text, budget));
  const schema = new AvroSchema(type, [...reader.named.values()].slice(referenced.length), {
    text: yield* canonical(type, referenced, false),
    identity: yield* canonical(type, referenced, true),
  });
  const flaw = isNew ? (yield* schema.flaws()).find((each) => tolerated?.has(each) !== true) : undefined;
  if (flaw !== undefined) throw invalidSchema(`${flaw}; the setting validateNewSchemas=false allows this`);
  return schema;
}

function* canonical(type: AvroType, referenced: readonly NamedType[], isNormalized: boolean): Steps<string> {
  const budget = new Budget();
  return yield* printJson(yield* new CanonicalWriter(referenced, budget, isNormalized).write(type), budget);
}

class AvroSchema implements ParsedSchema {
  readonly text: string;
  readonly identity: string;
  readonly #type: AvroType;
  /** The named types that are not from references. */
  readonly #own: readonly NamedType[];

  constructor(type: AvroType, own: readonly NamedType[], { text, identity }: Pick<ParsedSchema, 'text' | 'identity'>) {
    this.text = text;
    this.identity = identity;
    this.#type = type;
    this.#own = own;
  }

  *normalized() {
    yield;
    return { text: this.identity, identity: this.identity };
  }

  resolved(isNormalized: boolean): Steps<string> {
    return canonical(this.#type, [], isNormalized);
  }

  flaws(): Steps<string[]> {
    return new TypeReader(new Budget()).flawsOf(this.#own);
  }

  fieldNames(): string[] {
    return this.#type.kind === 'record' ? [...this.#type.fields.keys()] : [];
  }

  problemsReading(writer: ParsedSchema, budget: Budget): Steps<Incompatibility[]> {
    if (!(writer instanceof AvroSchema)) throw new TypeError('the schemas have different formats');
    return avroProblems(this.#type, writer.#type, budget);
  }

  decode(bytes: Buffer, maxLength: number): string {
    if (this.#type.kind !== 'bytes') return decodeAvro(this.#type, bytes, maxLength);
    // Confluent's serializers write a schema of bytes alone without their length.
    const scale = scaleOf(this.#type);
    return JSON.stringify(scale === undefined ? bytes.toString('base64') : decimalText(this.#type, bytes, scale));
  }

  encode(text: string): Buffer {
    const bytes = encodeAvro(this.#type, parseValue(text));
    return this.#type.kind === 'bytes' ? bytes.subarray(bytes.findIndex((byte) => byte < 0x80) + 1) : bytes;
  }
}
