import { invalidSchema } from '../../errors.ts';
import type { Incompatibility, ParsedSchema, Source } from '../format.ts';
import { parseJson, parseValue, printJson } from '../json-tree.ts';
import { CanonicalWriter } from './canonical.ts';
import { avroProblems } from './compatibility.ts';
import { decodeAvro } from './decode.ts';
import { encodeAvro } from './encode.ts';
import { decimalText, scaleOf } from './logical.ts';
import { type AvroType, type NamedType, TypeReader } from './types.ts';

export function parseAvro({ text, references, isNew, tolerated }: Source): ParsedSchema {
  const reader = new TypeReader();
  // The same schema may be referenced under several names.
  for (const each of new Set(references.map((reference) => reference.text))) {
    reader.read(parseJson(each));
  }
  const referenced = [...reader.named.values()];
  const type = reader.read(parseJson(text));
  const schema = new AvroSchema(type, [...reader.named.values()].slice(referenced.length), {
    text: canonical(type, referenced, false),
    identity: canonical(type, referenced, true),
  });
  const flaws = isNew ? schema.flaws() : [];
  const allowed = new Set(flaws.length > 0 ? tolerated?.() : []);
  const flaw = flaws.find((each) => !allowed.has(each));
  if (flaw !== undefined) throw invalidSchema(`${flaw}; the setting validateNewSchemas=false allows this`);
  return schema;
}

function canonical(type: AvroType, referenced: readonly NamedType[], isNormalized: boolean): string {
  return printJson(new CanonicalWriter(referenced, isNormalized).write(type));
}

class AvroSchema implements ParsedSchema {
  readonly text: string;
  readonly identity: string;
  readonly #type: AvroType;
  /** The named types defined in this schema rather than in its references. */
  readonly #own: readonly NamedType[];

  constructor(type: AvroType, own: readonly NamedType[], { text, identity }: Pick<ParsedSchema, 'text' | 'identity'>) {
    this.text = text;
    this.identity = identity;
    this.#type = type;
    this.#own = own;
  }

  normalized() {
    return { text: this.identity, identity: this.identity };
  }

  resolved(isNormalized: boolean): string {
    return canonical(this.#type, [], isNormalized);
  }

  flaws(): string[] {
    return new TypeReader().flawsOf(this.#own);
  }

  fieldNames(): string[] {
    return this.#type.kind === 'record' ? [...this.#type.fields.keys()] : [];
  }

  problemsReading(writer: ParsedSchema): Incompatibility[] {
    if (!(writer instanceof AvroSchema)) throw new TypeError('the schemas have different formats');
    return avroProblems(this.#type, writer.#type);
  }

  decode(bytes: Buffer, maxLength: number): string {
    if (this.#type.kind !== 'bytes') return decodeAvro(this.#type, bytes, maxLength);
    // For a top-level `bytes` schema, Confluent's serializers omit the length prefix.
    const scale = scaleOf(this.#type);
    return JSON.stringify(scale === undefined ? bytes.toString('base64') : decimalText(this.#type, bytes, scale));
  }

  encode(text: string, _message?: string, maxBytes = Number.POSITIVE_INFINITY): Buffer {
    const bytes = encodeAvro(this.#type, parseValue(text), maxBytes);
    return this.#type.kind === 'bytes' ? bytes.subarray(bytes.findIndex((byte) => byte < 0x80) + 1) : bytes;
  }
}
