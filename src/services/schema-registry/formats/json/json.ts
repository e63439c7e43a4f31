import { Ajv2019 } from 'ajv/dist/2019.js';
import { invalidValue, messageOf } from '../../errors.ts';
import { sortedJson } from '../../store/records.ts';
import { JsonIndex } from '../bytes/json-index.ts';
import type { Output } from '../bytes/output.ts';
import type { Decode, Encode, Incompatibility, ParsedSchema, Source, StoredForm, ValueType } from '../format.ts';
import { type JsonMap, JsonNumber, type JsonTree, parseJson, printJson } from '../json-tree.ts';
import { exactText, isMultipleOf } from '../scalars.ts';
import { jsonProblems } from './compatibility.ts';
import { APPLICATORS, BY_NAME, SchemaGraph, type Subschema } from './graph.ts';
import { patternOf } from './patterns.ts';
import { Shapes } from './shapes.ts';

export function parseJsonSchema({ text, references }: Source): ParsedSchema {
  const graph = new SchemaGraph();
  for (const each of references) graph.add(each.name, parseJson(each.text));
  const root = graph.add('', parseJson(text));
  graph.link(root);
  return new JsonSchema(graph, root);
}

/** A parsed JSON Schema. Its validator is compiled on first use. */
class JsonSchema implements ParsedSchema {
  readonly #graph: SchemaGraph;
  readonly #root: Subschema;
  #validate: ((value: unknown) => void) | undefined;

  constructor(graph: SchemaGraph, root: Subschema) {
    this.#graph = graph;
    this.#root = root;
  }

  stored(isNormalized: boolean): StoredForm {
    const text = printJson(this.#root, isNormalized);
    return { text, identity: text };
  }

  fieldNames(): string[] {
    const properties = this.#root instanceof Map ? this.#root.get('properties') : undefined;
    return properties instanceof Map ? [...properties.keys()] : [];
  }

  valueType(): ValueType {
    return this.#typeOf([this.#root]);
  }

  #typeOf(schemas: readonly (JsonTree | undefined)[]): ValueType {
    const all = this.#alternatives(schemas);
    const declared = all.map((each) => each.get('properties')).filter((each) => each instanceof Map);
    return {
      kinds: all.flatMap((each) => each.get('type') ?? []).map(String),
      names: declared.flatMap((each) => [...each.keys()]),
      child: (name) =>
        this.#typeOf(name === '' ? all.map((each) => each.get('items')) : declared.map((each) => each.get(name))),
    };
  }

  /** Returns the schemas, and those that they refer to or combine. */
  #alternatives(schemas: readonly (JsonTree | undefined)[]): JsonMap[] {
    const found = new Set(schemas);
    // The loop also visits the schemas that it adds.
    for (const schema of found) {
      if (!(schema instanceof Map)) continue;
      found.add(this.#graph.target(schema));
      for (const each of ['allOf', 'anyOf', 'oneOf'].flatMap((keyword) => schema.get(keyword) ?? [])) found.add(each);
    }
    return [...found].filter((each) => each instanceof Map);
  }

  problemsReading(writer: ParsedSchema): Incompatibility[] {
    if (!(writer instanceof JsonSchema)) throw new TypeError('the schemas have different formats');
    return jsonProblems(new Shapes(this.#graph).of(this.#root), new Shapes(writer.#graph).of(writer.#root));
  }

  decoder(output: Output): Decode {
    const index = new JsonIndex();
    return (bytes, start, end) => {
      // The index is the faster check, but it also refuses deep nesting.
      if (!index.read(bytes, start, end)) JSON.parse(exactText(bytes.subarray(start, end)));
      output.copy(bytes, start, end);
      return undefined;
    };
  }

  encoder(output: Output): Encode {
    return (json, start, end) => {
      const text = exactText(json.subarray(start, end));
      this.#validate ??= compileValidator(this.#graph, this.#root);
      this.#validate(JSON.parse(text));
      output.copy(json, start, end);
    };
  }
}

const ASSERTIONS =
  /^(type|enum|const|required|dependentRequired|pattern|multipleOf|exclusiveM(in|ax)imum|(min|max)(imum|Length|Items|Properties|Contains))$/;

/**
 * Returns a function that validates values with Ajv and throws `RegistryError` for invalid ones. Ajv receives a copy of
 * the schema that is converted to a single JSON Schema dialect and has its references resolved. The `uniqueItems`
 * keyword is replaced with a custom one, because Ajv's implementation takes quadratic time, and so is `multipleOf`,
 * because Ajv divides in binary floating point.
 */
function compileValidator(graph: SchemaGraph, root: Subschema): (value: unknown) => void {
  const regExp = (source: string) => {
    const pattern = patternOf(source);
    const test = (text: string): boolean => {
      // Throw if the pattern cannot be evaluated. Treating that as a match could let invalid values through, and so
      // could treating it as a mismatch, for example inside a `not` keyword.
      if (pattern === undefined) {
        throw invalidValue(`the pattern ${source} is invalid, too long, or has a backreference`);
      }
      return pattern(text);
    };
    // Ajv uses `toString()` as the pattern's cache key.
    return { test, toString: () => source };
  };

  const code = { regExp: Object.assign(regExp, { code: 're2' }), optimize: false };
  const ajv = new Ajv2019({
    strict: false,
    meta: false,
    validateSchema: false,
    inlineRefs: false,
    ownProperties: true,
    logger: false,
    code,
  });

  ajv.addKeyword({
    keyword: 'distinctItems',
    type: 'array',
    error: { message: 'must not have duplicate items' },
    errors: false,
    validate(_set: boolean, items: unknown[]) {
      return new Set(items.map(sortedJson)).size === items.length;
    },
  });

  ajv.removeKeyword('multipleOf').addKeyword({
    keyword: 'multipleOf',
    type: 'number',
    error: { message: ({ schema }) => `must be multiple of ${schema}` },
    errors: false,
    validate: (step: number, value: number) => isMultipleOf(value, step),
  });

  const validate = ajv.compile(flattened(graph, root));
  return (value) => {
    try {
      if (validate(value)) return;
    } catch (failure) {
      // Validation can also throw because a recursive schema overflows the stack.
      throw invalidValue(`the value cannot be checked: ${messageOf(failure)}`, failure);
    }

    const { instancePath, message, params } = validate.errors!.at(-1)!;
    const name = params.additionalProperty === undefined ? '' : `: ${params.additionalProperty}`;
    throw invalidValue(`${instancePath.slice(1).replaceAll('/', '.') || 'the value'} ${message}${name}`);
  };
}

function flattened(graph: SchemaGraph, root: Subschema): object {
  const numbers = new Map<Subschema, number>();
  const refTo = (target: Subschema): string => {
    if (!numbers.has(target)) numbers.set(target, numbers.size);
    return `#/$defs/${numbers.get(target)}`;
  };
  const copy = (tree: JsonTree): unknown => {
    if (!(tree instanceof Map)) return Array.isArray(tree) ? tree.map(copy) : tree;
    const target = graph.target(tree);
    const out: Record<string, unknown> = target === undefined ? {} : { $ref: refTo(target) };
    for (const [keyword, value] of inOneDialect(tree)) {
      if (APPLICATORS.has(keyword)) out[keyword] = copy(value);
      else if (ASSERTIONS.test(keyword)) out[keyword] = plain(value);
      else if (keyword === 'uniqueItems' && value === true) out.distinctItems = true;
      else if (BY_NAME.has(keyword) && value instanceof Map && keyword !== 'definitions' && keyword !== '$defs') {
        out[keyword] = Object.fromEntries([...value].map(([name, each]) => [name, copy(each)]));
      }
    }
    return out;
  };
  const $ref = refTo(root);
  const $defs: Record<number, unknown> = {};
  // Copying a subschema may add entries to the map; this loop visits them as well.
  for (const [target, number] of numbers) $defs[number] = copy(target);
  return { $ref, $defs };
}

/** Rewrites keywords from JSON Schema draft 4 and draft 2020-12 as their draft 2019-09 equivalents. */
function inOneDialect(schema: JsonMap): JsonMap {
  const out = new Map(schema);
  const rename = (from: string, to: string): void => {
    const value = schema.get(from);
    out.delete(from);
    if (value !== undefined) out.set(to, value);
  };
  if (schema.has('prefixItems')) {
    rename('items', 'additionalItems');
    rename('prefixItems', 'items');
  }
  for (const [limit, exclusive] of Object.entries({ minimum: 'exclusiveMinimum', maximum: 'exclusiveMaximum' })) {
    if (typeof schema.get(exclusive) === 'boolean') out.delete(exclusive);
    if (schema.get(exclusive) === true) rename(limit, exclusive);
  }
  return out;
}

function plain(tree: JsonTree): unknown {
  if (tree instanceof JsonNumber) return Number(tree.text);
  if (tree instanceof Map) return Object.fromEntries([...tree].map(([key, each]) => [key, plain(each)]));
  return Array.isArray(tree) ? tree.map(plain) : tree;
}
