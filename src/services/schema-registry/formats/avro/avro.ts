import { javaDouble } from '../../../../common/config/value.ts';
import { invalidSchema } from '../../errors.ts';
import type { PlainUse } from '../../wire.ts';
import type { Output } from '../bytes/output.ts';
import type { Decode, Encode, Frame, Incompatibility, ParsedSchema, Source, StoredForm, ValueType } from '../format.ts';
import { type JsonMap, JsonNumber, type JsonTree, parseJson, printJson } from '../json-tree.ts';
import { avroProblems } from './compatibility.ts';
import { avroDecoder } from './decode.ts';
import { avroEncoder } from './encode.ts';
import { isUuid, timeTypeOf } from './logical.ts';
import { type Plan, planOf } from './plan.ts';
import { singleObjectFrame } from './single-object.ts';
import { type AvroType, branchName, type Field, type NamedType, TypeReader } from './types.ts';

export function parseAvro({ text, references, isNew, tolerated }: Source): ParsedSchema {
  const reader = new TypeReader();
  // Read each distinct referenced schema only once; the same schema may be referenced under several names.
  for (const each of new Set(references.map((reference) => reference.text))) {
    reader.read(parseJson(each));
  }
  const referenced = [...reader.named.values()];
  const type = reader.read(parseJson(text));
  const schema = new AvroSchema(type, referenced, [...reader.named.values()].slice(referenced.length));
  const flaws = isNew ? schema.flaws() : [];
  const allowed = new Set(flaws.length > 0 ? tolerated?.() : []);
  const flaw = flaws.find((each) => !allowed.has(each));
  if (flaw !== undefined) throw invalidSchema(`${flaw}; to allow this, set validateNewSchemas=false`);
  return schema;
}

/** A parsed Avro schema, with its named types resolved. */
class AvroSchema implements ParsedSchema {
  readonly #type: AvroType;
  readonly #referenced: readonly NamedType[];
  /** The named types defined in this schema rather than in its references. */
  readonly #own: readonly NamedType[];
  #plan: Plan | undefined;
  #frame: Frame | undefined;

  constructor(type: AvroType, referenced: readonly NamedType[], own: readonly NamedType[]) {
    this.#type = type;
    this.#referenced = referenced;
    this.#own = own;
  }

  stored(isNormalized: boolean): StoredForm {
    return {
      text: new CanonicalWriter(this.#referenced, isNormalized).print(this.#type),
      identity: new CanonicalWriter(this.#referenced, true).print(this.#type),
      verbatim: new CanonicalWriter(this.#referenced, isNormalized, true).print(this.#type),
    };
  }

  resolved(isNormalized: boolean): string {
    return new CanonicalWriter([], isNormalized).print(this.#type);
  }

  flaws(): string[] {
    return new TypeReader().flawsOf(this.#own);
  }

  fieldNames(): string[] {
    return this.#type.kind === 'record' ? [...this.#type.fields.keys()] : [];
  }

  valueType(): ValueType {
    return valueType([this.#type]);
  }

  problemsReading(writer: ParsedSchema): Incompatibility[] {
    if (!(writer instanceof AvroSchema)) throw new TypeError('the schemas have different formats');
    return avroProblems(this.#type, writer.#type);
  }

  frame(): Frame {
    this.#frame ??= singleObjectFrame(this.#type);
    return this.#frame;
  }

  decoder(output: Output, plain?: PlainUse): Decode {
    this.#plan ??= planOf(this.#type);
    return avroDecoder(this.#plan, output, plain !== undefined);
  }

  encoder(output: Output, _message?: string, isPlain = false): Encode {
    this.#plan ??= planOf(this.#type);
    return avroEncoder(this.#plan, output, isPlain);
  }
}

const KINDS: Partial<Record<AvroType['kind'], string>> = {
  int: 'integer',
  long: 'integer',
  float: 'number',
  double: 'number',
  fixed: 'bytes',
};

function valueType(types: readonly AvroType[]): ValueType {
  const branches = [...new Set(types.flatMap((type) => (type.kind === 'union' ? type.branches : type)))];
  const childrenOf = (branch: AvroType, name: string): AvroType | AvroType[] => {
    if (branches.length > 1 && branchName(branch) === name) return branch;
    if (branch.kind === 'record') return branch.fields.get(name)?.type ?? [];
    return 'items' in branch ? branch.items : [];
  };
  return {
    kinds: branches.map(kindOf),
    time: branches.map(timeTypeOf).find((time) => time !== undefined),
    names: branches.flatMap((branch) => (branch.kind === 'record' ? [...branch.fields.keys()] : [])),
    child: (name) => valueType(branches.flatMap((branch) => childrenOf(branch, name))),
  };
}

function kindOf(type: AvroType): string {
  const kind = KINDS[type.kind] ?? type.kind;
  // Digits are a number even for an invalid decimal, which would otherwise read them as base64.
  if (kind === 'bytes' && /^(?:big-)?decimal$/.test(String(type.json.get('logicalType')))) return 'decimal';
  return timeTypeOf(type)?.name ?? (isUuid(type) ? 'uuid' : kind);
}

const OF_TYPES = ['type', 'name', 'namespace', 'doc', 'fields', 'items', 'values', 'size', 'symbols', 'aliases'];
const OF_ENUMS = [...OF_TYPES, 'default'];
const OF_FIELDS = ['name', 'type', 'doc', 'default', 'order', 'aliases'];
const DECIMAL = /^-?\d+(?:\.\d+)?(?:e[+-]?\d+)?$/i;

/**
 * Serializes a schema like `Schema.toString` in Avro's Java library. Confluent's registry stores schemas in this form.
 */
export class CanonicalWriter {
  readonly #written: Set<NamedType>;
  readonly #isNormalized: boolean;
  readonly #keepsNumbers: boolean;

  /**
   * @param referenced types from referenced schemas, which are written as a name instead of a full definition
   * @param isNormalized whether to sort aliases and custom properties, and also the object keys inside property values
   * and field defaults
   * @param keepsNumbers whether to write numbers as they were given, unlike Java
   */
  constructor(referenced: Iterable<NamedType>, isNormalized: boolean, keepsNumbers = false) {
    this.#written = new Set(referenced);
    this.#isNormalized = isNormalized;
    this.#keepsNumbers = keepsNumbers;
  }

  print(type: AvroType): string {
    return printJson(this.#write(type, ''));
  }

  #write(type: AvroType, namespace: string): JsonTree {
    if ('fullName' in type) return this.#named(type, namespace);
    if (type.kind === 'union') {
      const branches: JsonTree[] = [];
      for (const branch of type.branches) branches.push(this.#write(branch, namespace));
      return branches;
    }
    const out: JsonMap = new Map([['type', type.kind]]);
    if ('items' in type) out.set(type.kind === 'map' ? 'values' : 'items', this.#write(type.items, namespace));
    this.#addCustom(out, type.json, OF_TYPES);
    return out.size === 1 ? type.kind : out;
  }

  #named(type: NamedType, outer: string): JsonTree {
    const { name, namespace, fullName, json } = type;
    if (this.#written.has(type)) return namespace === outer ? name : fullName;
    this.#written.add(type);
    const out: JsonMap = new Map();
    copy(out, json, 'type');
    out.set('name', name);
    if (namespace !== outer) out.set('namespace', namespace);
    if (typeof json.get('doc') === 'string') copy(out, json, 'doc');
    if (type.kind === 'record') {
      const fields: JsonTree[] = [];
      for (const field of type.fields.values()) fields.push(this.#field(field, namespace));
      out.set('fields', fields);
    } else if (type.kind === 'fixed') copy(out, json, 'size');
    else {
      copy(out, json, 'symbols');
      if (typeof json.get('default') === 'string') copy(out, json, 'default');
    }
    this.#addCustom(out, json, type.kind === 'enum' ? OF_ENUMS : OF_TYPES);
    const isNear = (alias: string): boolean => alias === `${namespace}.${alias.split('.').at(-1)}`;
    const aliases = [...type.aliases].map((alias) => (isNear(alias) ? alias.slice(namespace.length + 1) : alias));
    this.#addAliases(out, aliases);
    return out;
  }

  #field({ name, type, aliases, json }: Field, namespace: string): JsonTree {
    const out: JsonMap = new Map([['name', name]]);
    out.set('type', this.#write(type, namespace));
    if (typeof json.get('doc') === 'string') copy(out, json, 'doc');
    this.#addValue(out, json, 'default');
    // Java reads a quoted default of a float or double as a number.
    const given = json.get('default');
    const isFloating = type.kind === 'float' || type.kind === 'double';
    if (isFloating && !this.#keepsNumbers && typeof given === 'string' && DECIMAL.test(given)) {
      out.set('default', asJavaDouble(given));
    }
    const order = String(json.get('order') ?? 'ascending').toLowerCase();
    if (order !== 'ascending') out.set('order', order);
    this.#addAliases(out, aliases);
    this.#addCustom(out, json, OF_FIELDS);
    return out;
  }

  #addAliases(out: JsonMap, aliases: readonly string[]): void {
    if (aliases.length > 0) out.set('aliases', this.#isNormalized ? aliases.toSorted() : [...aliases]);
  }

  #addCustom(out: JsonMap, json: JsonMap, reserved: readonly string[]): void {
    const keys = [...json.keys()].filter((key) => !reserved.includes(key));
    const logical = json.get('logicalType') === 'decimal' ? ['logicalType', 'precision', 'scale'] : ['logicalType'];
    // A key may be added twice here. That is harmless, because it keeps the position at which it was first added.
    for (const key of this.#isNormalized ? [...logical, ...keys.sort()] : keys) this.#addValue(out, json, key);
  }

  #addValue(out: JsonMap, json: JsonMap, key: string): void {
    const value = json.get(key);
    if (value !== undefined) out.set(key, this.#value(value));
  }

  /** Java keeps an integer's digits, but reads any other number as a double, so that 0.00 is printed as 0.0. */
  #value(tree: JsonTree): JsonTree {
    if (tree instanceof JsonNumber && !this.#keepsNumbers) {
      if (/[.e]/i.test(tree.text)) return asJavaDouble(tree.text);
      return tree.text === '-0' ? new JsonNumber('0') : tree;
    }
    if (Array.isArray(tree)) {
      const items: JsonTree[] = [];
      for (const each of tree) items.push(this.#value(each));
      return items;
    }
    if (!(tree instanceof Map)) return tree;
    const out: JsonMap = new Map();
    for (const key of this.#isNormalized ? [...tree.keys()].sort() : tree.keys()) this.#addValue(out, tree, key);
    return out;
  }
}

function asJavaDouble(text: string): JsonTree {
  const value = Number(text);
  return Number.isFinite(value) ? new JsonNumber(javaDouble(value)) : javaDouble(value);
}

function copy(to: JsonMap, from: JsonMap, key: string): void {
  const value = from.get(key);
  if (value !== undefined) to.set(key, value);
}
