import { invalidSchema } from '../../errors.ts';
import { checkDepth } from '../format.ts';
import { isStrings, type JsonMap, JsonNumber, type JsonTree, numberOf } from '../json-tree.ts';

const PRIMITIVES = ['null', 'boolean', 'int', 'long', 'float', 'double', 'bytes', 'string'] as const;

interface Written {
  /**
   * The JSON object that defines the type in the schema. It is empty if the type is written as a plain name or as a
   * union.
   */
  readonly json: JsonMap;
}

interface Named extends Written {
  readonly name: string;
  readonly namespace: string;
  readonly fullName: string;
  /** The aliases, as fully qualified names. */
  readonly aliases: ReadonlySet<string>;
}

export interface Field extends Written {
  readonly name: string;
  readonly type: AvroType;
  readonly aliases: readonly string[];
}

export type RecordType = Named & { readonly kind: 'record'; readonly fields: Map<string, Field> };
export type EnumType = Named & {
  readonly kind: 'enum';
  readonly symbols: string[];
  readonly indexes: Map<string, number>;
};
export type NamedType = RecordType | EnumType | (Named & { readonly kind: 'fixed'; readonly size: number });
export type AvroType =
  | NamedType
  | (Written & { readonly kind: (typeof PRIMITIVES)[number] })
  | (Written & { readonly kind: 'array' | 'map'; readonly items: AvroType })
  | (Written & { readonly kind: 'union'; readonly branches: readonly AvroType[] });

const NAME = /^[\p{L}_][\p{L}\p{Nd}_]*$/u;
/** The maximum length of a type name. It is limited because the name is repeated wherever the type is used. */
const MAX_NAME_LENGTH = 1000;
const MAX_ALIASES_LENGTH = 2_000_000;
const NO_JSON: JsonMap = new Map();

export function branchName(type: AvroType): string {
  return 'fullName' in type ? type.fullName : type.kind;
}

/** Returns the types of a record's fields, a union's branches, or the one type of the items of an array or map. */
export function partsOf(type: AvroType): readonly AvroType[] {
  if (type.kind === 'record') return [...type.fields.values()].map((field) => field.type);
  if (type.kind === 'union') return type.branches;
  return 'items' in type ? [type.items] : [];
}

/** Returns the full name of the type that a schema defines, if it defines one. */
export function declaredNameOf(tree: JsonTree, outerNamespace = ''): string | undefined {
  if (!(tree instanceof Map)) return undefined;
  const name = tree.get('name');
  const namespace = tree.get('namespace');
  if (typeof name !== 'string') return undefined;
  return fullNameOf(name, typeof namespace === 'string' ? namespace : outerNamespace);
}

/** Reads Avro schemas as Avro's Java library does (https://avro.apache.org/docs/1.12.0/specification/). */
export class TypeReader {
  /** Named types, keyed by full name. */
  readonly named = new Map<string, NamedType>();
  readonly #lookUp: ((fullName: string) => JsonTree | undefined) | undefined;

  /** @param lookUp finds the definition of a type that is used before it is defined */
  constructor(lookUp?: (fullName: string) => JsonTree | undefined) {
    this.#lookUp = lookUp;
  }

  /** Reads a whole schema, which may use named types from previously read schemas. */
  read(tree: JsonTree): AvroType {
    return this.#type(tree, '');
  }

  /**
   * Lists the invalid names and invalid default values in the types. These flaws do not prevent data from being read.
   */
  flawsOf(types: Iterable<NamedType>): string[] {
    const flaws: string[] = [];
    for (const each of types) {
      const fields = each.kind === 'record' ? [...each.fields.values()] : [];
      for (const name of [each.name, ...(each.kind === 'enum' ? each.symbols : fields.map((field) => field.name))]) {
        if (NAME.test(name)) continue;
        flaws.push(`"${name}" is not a valid name: use only letters, digits and _, and do not start with a digit`);
      }
      for (const { name, type, json } of fields) {
        const given = json.get('default');
        if (given === undefined || this.#isValue(given, type, 0)) continue;
        flaws.push(`the default of the field ${name} in ${each.fullName} is not of the field's type`);
      }
    }
    return flaws;
  }

  #type(tree: JsonTree | undefined, namespace: string): AvroType {
    if (typeof tree === 'string') return this.#byName(tree, NO_JSON, namespace);
    if (Array.isArray(tree)) return this.#union(tree, namespace);
    const kind = tree instanceof Map ? tree.get('type') : undefined;
    if (!(tree instanceof Map) || typeof kind !== 'string') {
      throw invalidSchema('a type must be a name, a list of types, or an object whose "type" is a string');
    }
    switch (kind) {
      case 'record':
      case 'error':
        return this.#record(tree, namespace);
      case 'enum':
        return this.#enum(tree, namespace);
      case 'fixed': {
        const size = numberOf(tree.get('size')) ?? -1;
        if (size < 0 || size !== (size | 0)) throw invalidSchema('a fixed type needs a "size" in bytes');
        return this.#define({ kind, size, ...this.#name(tree, namespace) });
      }
      case 'array':
      case 'map': {
        const key = kind === 'map' ? 'values' : 'items';
        if (!tree.has(key)) throw invalidSchema(`the type ${kind} needs "${key}"`);
        return { kind, json: tree, items: this.#type(tree.get(key), namespace) };
      }
      default:
        return this.#byName(kind, tree, namespace);
    }
  }

  #byName(name: string, json: JsonMap, namespace: string): AvroType {
    const kind = PRIMITIVES.find((each) => each === name);
    if (kind !== undefined) return { kind, json };
    const type = this.named.get(fullNameOf(name, namespace)) ?? this.named.get(name);
    if (type !== undefined) return type;

    const definition = this.#lookUp?.(fullNameOf(name, namespace)) ?? this.#lookUp?.(name);
    if (definition !== undefined) return this.read(definition);
    const advice =
      this.#lookUp === undefined
        ? 'define it first, or add a reference'
        : 'put its .avsc file beside this one, or name its directory with -I, or importPaths in an init file';
    throw invalidSchema(`the type ${name} is not defined; ${advice}`);
  }

  #union(trees: readonly JsonTree[], namespace: string): AvroType {
    const branches = new Map<string, AvroType>();
    for (const tree of trees) {
      const branch = this.#type(tree, namespace);
      if (branch.kind === 'union') throw invalidSchema('a union may not contain a union');
      if (branches.has(branchName(branch))) throw invalidSchema(`duplicate type ${branchName(branch)} in a union`);
      branches.set(branchName(branch), branch);
    }
    return { kind: 'union', json: NO_JSON, branches: [...branches.values()] };
  }

  #record(json: JsonMap, outer: string): AvroType {
    const record = this.#define<RecordType>({ kind: 'record', fields: new Map(), ...this.#name(json, outer) });
    const fields = json.get('fields');
    if (!Array.isArray(fields)) throw invalidSchema(`the record ${record.fullName} needs a list of "fields"`);
    for (const field of fields) {
      if (!(field instanceof Map)) throw invalidSchema(`the fields of ${record.fullName} must be objects`);
      const name = field.get('name');
      if (typeof name !== 'string') throw invalidSchema('a field needs a "name"');
      if (record.fields.has(name)) throw invalidSchema(`the record ${record.fullName} has a duplicate field ${name}`);
      if (!field.has('type')) throw invalidSchema(`the field ${name} needs a "type"`);
      if (!/^(ascending|descending|ignore)$/i.test(String(field.get('order') ?? 'ignore'))) {
        throw invalidSchema(`the order of the field ${name} must be ascending, descending or ignore`);
      }
      const type = this.#type(field.get('type'), record.namespace);
      record.fields.set(name, { name, type, aliases: aliasesOf(field), json: field });
    }
    return record;
  }

  #enum(json: JsonMap, namespace: string): AvroType {
    const named = this.#name(json, namespace);
    const symbols = json.get('symbols');
    if (!isStrings(symbols)) throw invalidSchema(`the enum ${named.fullName} needs a list of "symbols"`);
    const indexes = new Map<string, number>();
    for (const symbol of symbols) {
      if (indexes.has(symbol)) throw invalidSchema(`the enum ${named.fullName} has a duplicate symbol ${symbol}`);
      indexes.set(symbol, indexes.size);
    }
    const fallback = json.get('default') ?? null;
    if (fallback !== null && !indexes.has(String(fallback))) {
      throw invalidSchema(`the default of the enum ${named.fullName} is not one of its symbols`);
    }
    return this.#define({ kind: 'enum', symbols, indexes, ...named });
  }

  #name(json: JsonMap, outer: string): Named {
    const fullName = declaredNameOf(json, outer);
    if (fullName === undefined) throw invalidSchema('a record, enum or fixed type needs a "name"');
    const dot = fullName.lastIndexOf('.');
    const namespace = fullName.slice(0, Math.max(dot, 0));
    if (fullName.length > MAX_NAME_LENGTH) throw invalidSchema(`a name has more than ${MAX_NAME_LENGTH} characters`);
    const written = aliasesOf(json);
    // Limit the total size of the aliases, because each one is expanded to a full name that repeats the namespace.
    if (written.length * namespace.length > MAX_ALIASES_LENGTH) {
      throw invalidSchema(
        `it is too complex: the aliases of ${fullName} have more than ${MAX_ALIASES_LENGTH} characters`,
      );
    }
    const aliases = new Set(written.map((alias) => fullNameOf(alias, namespace)));
    return { name: fullName.slice(dot + 1), namespace, fullName, aliases, json };
  }

  #define<T extends NamedType>(type: T): T {
    if (this.named.has(type.fullName) || PRIMITIVES.some((each) => each === type.fullName)) {
      throw invalidSchema(`the type ${type.fullName} is defined twice`);
    }
    this.named.set(type.fullName, type);
    return type;
  }

  #isValue(value: JsonTree | undefined, type: AvroType, depth: number): boolean {
    checkDepth(depth);
    switch (type.kind) {
      case 'null':
        return value === null;
      case 'boolean':
        return typeof value === 'boolean';
      case 'int':
      case 'long':
        if (!(value instanceof JsonNumber && /^-?\d{1,19}$/.test(value.text))) return false;
        return BigInt.asIntN(type.kind === 'int' ? 32 : 64, BigInt(value.text)) === BigInt(value.text);
      case 'float':
      case 'double':
        return value instanceof JsonNumber || value === 'NaN' || (typeof value === 'string' && !Number.isNaN(+value));
      case 'union':
        for (const branch of type.branches) if (this.#isValue(value, branch, depth)) return true;
        return false;
      case 'array':
      case 'map':
        if (!(Array.isArray(value) || value instanceof Map) || value instanceof Map !== (type.kind === 'map')) {
          return false;
        }
        for (const each of value.values()) if (!this.#isValue(each, type.items, depth + 1)) return false;
        return true;
      case 'record':
        if (!(value instanceof Map)) return false;
        for (const { name, json, type: ofField } of type.fields.values()) {
          const given = value.has(name) ? value.get(name) : json.get('default');
          if (!this.#isValue(given, ofField, depth + 1)) return false;
        }
        return true;
      default:
        return typeof value === 'string';
    }
  }
}

function fullNameOf(name: string, namespace: string): string {
  if (name.includes('.')) return name.replace(/^\./, '');
  return namespace === '' ? name : `${namespace}.${name}`;
}

function aliasesOf(json: JsonMap): string[] {
  const aliases = json.get('aliases') ?? [];
  if (!isStrings(aliases)) throw invalidSchema('"aliases" must be a list of names');
  return [...new Set(aliases)];
}

export interface Branches {
  readonly all: readonly number[];
  /** Branch indexes, keyed by branch name. */
  readonly indexes: ReadonlyMap<string, number>;
  /** The indexes of the union's record and map branches. */
  readonly objects: readonly number[];
  /**
   * The indexes of all branches other than records and maps. A value that does not name its branch is encoded with the
   * first of these that represents it exactly.
   */
  readonly others: readonly number[];
}

/**
 * The order in which union branches are tried, lowest rank first, so that strings are encoded as text and integers as
 * integers where possible. Types that are not listed have rank 1.
 */
const RANK: Partial<Record<AvroType['kind'], number>> = { enum: 0, string: 0, double: 2, float: 3 };

/**
 * Returns the lookup tables that determine which branch of a union a JSON value belongs to. The encoder and the decoder
 * share them, because both must choose the same branch (ADR 0074).
 */
export function branchesOf(types: readonly AvroType[]): Branches {
  const isObject = (index: number): boolean => ['record', 'map'].includes(types[index]!.kind);
  const rank = (index: number): number => RANK[types[index]!.kind] ?? 1;
  const all = [...types.keys()];
  return {
    all,
    indexes: new Map(types.map((type, index) => [branchName(type), index])),
    objects: all.filter(isObject),
    others: all.filter((index) => !isObject(index)).sort((a, b) => rank(a) - rank(b)),
  };
}
