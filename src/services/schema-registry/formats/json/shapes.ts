/**
 * Models subschemas for comparison in the same way as Confluent's registry, where each subschema has exactly one kind
 * (such as string, object or `allOf`). A subschema with keywords of several kinds becomes an `allOf`, and one with
 * several types becomes an `anyOf`.
 */

import { getOrInsert } from '../../../../common/collections/get-or-insert.ts';
import type { JsonMap, JsonTree } from '../json-tree.ts';
import type { SchemaGraph } from './graph.ts';

export const COMBINATIONS = ['allOf', 'anyOf', 'oneOf'] as const;

/** The keywords that imply a kind when `type` is absent. */
const IMPLIED_BY = {
  array: [
    'items',
    'prefixItems',
    'additionalItems',
    'unevaluatedItems',
    'minItems',
    'maxItems',
    'uniqueItems',
    'contains',
  ],
  object: [
    'properties',
    'required',
    'minProperties',
    'maxProperties',
    'patternProperties',
    'propertyNames',
    'additionalProperties',
    'unevaluatedProperties',
    'dependencies',
    'dependentRequired',
    'dependentSchemas',
  ],
  number: ['minimum', 'maximum', 'exclusiveMinimum', 'exclusiveMaximum', 'multipleOf'],
  string: ['minLength', 'maxLength', 'pattern', 'format'],
  conditional: ['if', 'then', 'else'],
  enum: ['enum'],
  const: ['const'],
  not: ['not'],
};

/** A subschema in the form that compatibility checks compare. */
export class Shape {
  /**
   * The kind of the subschema: `any`, `never`, a combining keyword such as `allOf`, a JSON type, or a key of
   * `IMPLIED_BY`. Integers have the kind `number`.
   */
  readonly kind: string;
  readonly json: JsonMap;
  readonly isInteger: boolean;
  readonly #shapes: Shapes;
  readonly #parts: readonly (Shape | JsonTree)[];

  constructor(shapes: Shapes, kind: string, json: JsonMap, parts: readonly (Shape | JsonTree)[] = []) {
    this.kind = kind === 'integer' ? 'number' : kind;
    this.isInteger = kind === 'integer';
    this.json = json;
    this.#shapes = shapes;
    this.#parts = parts;
  }

  get isCombination(): boolean {
    return COMBINATIONS.some((each) => each === this.kind);
  }

  /** The subschemas of a combination such as `allOf` or `anyOf`. */
  get parts(): Shape[] {
    return this.#parts.map((part) => (part instanceof Shape ? part : this.#shapes.of(part)));
  }

  /** Returns the `Shape` of a nested subschema. If the subschema is absent, the result accepts any value. */
  inner(tree: JsonTree | undefined): Shape {
    return this.#shapes.of(tree);
  }

  /** The entries of an object-valued keyword such as `properties`. */
  members(keyword: string): JsonMap {
    const value = this.json.get(keyword);
    return value instanceof Map ? value : new Map();
  }
}

/** Creates and caches the `Shape` of each subschema in a schema graph. */
export class Shapes {
  readonly #graph: SchemaGraph;
  readonly #known = new Map<JsonMap, Shape>();
  readonly #any = new Shape(this, 'any', new Map());
  readonly #never = new Shape(this, 'never', new Map());

  constructor(graph: SchemaGraph) {
    this.#graph = graph;
  }

  of(tree: JsonTree | undefined): Shape {
    if (!(tree instanceof Map)) return tree === false ? this.#never : this.#any;
    const target = this.#graph.target(tree);
    if (target !== undefined) return this.of(target);
    return getOrInsert(this.#known, tree, () => this.#create(tree));
  }

  #create(json: JsonMap): Shape {
    const type = json.get('type');
    const types = [...new Set([type ?? []].flat().map(String))].map((each) => new Shape(this, each, json));
    const parts = Array.isArray(type) ? [new Shape(this, 'anyOf', json, types)] : [...types];
    for (const kind of COMBINATIONS) {
      const listed = json.get(kind);
      if (Array.isArray(listed)) parts.push(new Shape(this, kind, json, listed));
    }
    for (const [kind, keywords] of Object.entries(IMPLIED_BY)) {
      const isImplied = keywords.some((keyword) => json.has(keyword)) && !types.some((each) => each.kind === kind);
      if (isImplied) parts.push(new Shape(this, kind, json));
    }
    return parts.length > 1 ? new Shape(this, 'allOf', json, parts) : (parts[0] ?? this.#any);
  }
}
