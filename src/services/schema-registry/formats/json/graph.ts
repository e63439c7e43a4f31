import { invalidSchema } from '../../errors.ts';
import { MAX_DEPTH } from '../format.ts';
import { isStrings, type JsonMap, JsonNumber, type JsonTree, parseJson } from '../json-tree.ts';
import { metaSchema } from './meta-schemas.ts';

export type Subschema = JsonMap | boolean;

/** Keywords whose value is a subschema or a list of subschemas. Keywords in `BY_NAME` take a map of subschemas. */
export const APPLICATORS: ReadonlySet<string> = new Set([
  'additionalProperties',
  'unevaluatedProperties',
  'propertyNames',
  'not',
  'if',
  'then',
  'else',
  'items',
  'prefixItems',
  'additionalItems',
  'unevaluatedItems',
  'contains',
  'allOf',
  'anyOf',
  'oneOf',
]);
export const BY_NAME: ReadonlySet<string> = new Set([
  'properties',
  'patternProperties',
  'dependencies',
  'dependentSchemas',
  'definitions',
  '$defs',
]);

const TYPES = ['null', 'boolean', 'object', 'array', 'number', 'integer', 'string'];
const isNumber = (value: JsonTree): boolean => value instanceof JsonNumber;
const RULES: readonly (readonly [keywords: RegExp, what: string, holds: (value: JsonTree) => boolean])[] = [
  [/^type$/, `one or more of ${TYPES.join(', ')}`, (value) => [value].flat().every((t) => TYPES.includes(String(t)))],
  [/^((min|max)(imum|Length|Items|Properties|Contains)|multipleOf)$/, 'a number', isNumber],
  [/^exclusiveM(in|ax)imum$/, 'a number', (value) => isNumber(value) || typeof value === 'boolean'],
  [/^required$/, 'a list of names', isStrings],
  [/^(enum|allOf|anyOf|oneOf|prefixItems)$/, 'a list', Array.isArray],
  [/^(pattern|\$ref)$/, 'a string', (value) => typeof value === 'string'],
  [/^(properties|patternProperties|dependen(cies|tSchemas|tRequired))$/, 'an object', (value) => value instanceof Map],
];
const MODERN_DRAFT = /^https?:\/\/json-schema\.org\/draft\/(2019-09|2020-12)\/schema#?$/;
const ROOT = 'schema:///';
const MAX_URL_LENGTH = 2000;

/**
 * Collects and validates the subschemas of a JSON Schema and its references, and resolves each `$ref` without network
 * access.
 */
export class SchemaGraph {
  /** The base URL of each subschema, for resolving references. */
  readonly #bases = new Map<JsonMap, string>();
  /** Schemas keyed by URL, anchor or reference name. */
  readonly #named = new Map<string, JsonTree>();
  readonly #targets = new Map<JsonMap, Subschema>();

  /** Returns the subschema that the `$ref` in `schema` points to. */
  target(schema: JsonMap): Subschema | undefined {
    return this.#targets.get(schema);
  }

  /**
   * Adds a schema to the graph.
   * @param name the name under which the schema is referenced, or an empty string for the main schema
   */
  add(name: string, tree: JsonTree): Subschema {
    const url = urlOf(name, ROOT) ?? ROOT;
    this.#named.set(name, tree).set(url, tree);
    return this.#visit(tree, url);
  }

  /**
   * Resolves every `$ref` that can be reached from `root`. Call it after all schemas have been added. As in Confluent's
   * registry, unused definitions are skipped, except that drafts 2019-09 and 2020-12 always load all `$defs` and the
   * top-level `definitions`.
   */
  link(root: Subschema): void {
    const isModern = root instanceof Map && MODERN_DRAFT.test(String(root.get('$schema')));
    // The loop also visits the subschemas that it adds.
    const reached = new Set<JsonTree>([root]);
    for (const schema of reached) {
      if (!(schema instanceof Map)) continue;
      const ref = schema.get('$ref');
      if (typeof ref === 'string') {
        const target = this.#resolve(ref, this.#bases.get(schema)!);
        this.#targets.set(schema, target);
        reached.add(target);
      }
      for (const [keyword, value] of schema) {
        if (keyword === '$defs' ? !isModern : keyword === 'definitions' && !(isModern && schema === root)) continue;
        for (const each of subschemasIn(keyword, value)) reached.add(each);
      }
    }
    for (const start of this.#targets.keys()) {
      let at: Subschema | undefined = start;
      for (let steps = 0; at instanceof Map; steps++) {
        if (steps > MAX_DEPTH) throw invalidSchema(`the $ref ${start.get('$ref')} does not resolve to a schema`);
        at = this.#targets.get(at);
      }
    }
  }

  #visit(tree: JsonTree, outer: string): Subschema {
    if (typeof tree === 'boolean') return tree;
    if (!(tree instanceof Map)) throw invalidSchema('a schema must be an object, true or false');
    if (this.#bases.has(tree)) return tree;
    const id = tree.get('$id') ?? tree.get('id');
    const anchor = tree.get('$anchor') ?? tree.get('$dynamicAnchor');
    const url = typeof id === 'string' ? urlOf(id, outer) : undefined;
    const base = url?.split('#', 1)[0] ?? outer;
    if (url !== undefined && !this.#named.has(url)) this.#named.set(url, tree);
    if (typeof anchor === 'string') this.#named.set(`${base}#${anchor}`, tree);
    this.#bases.set(tree, base);
    for (const [keyword, value] of tree) {
      const rule = RULES.find(([keywords]) => keywords.test(keyword));
      if (rule?.[2](value) === false) throw invalidSchema(`"${keyword}" must be ${rule[1]}`);
      for (const each of subschemasIn(keyword, value)) this.#visit(each, base);
    }
    return tree;
  }

  #resolve(ref: string, base: string): Subschema {
    const [name = '', fragment = ''] = ref.split('#');
    const url = name === '' ? base : (urlOf(name, base) ?? name);
    const standard = this.#named.has(url) || this.#named.has(name) ? undefined : metaSchema(url);
    if (standard !== undefined) this.add(url, parseJson(standard));
    let found = this.#named.get(url) ?? this.#named.get(name);
    const own = (found instanceof Map ? this.#bases.get(found) : undefined) ?? url;
    if (fragment.startsWith('/')) {
      for (const part of fragment.slice(1).split('/')) {
        const key = unescaped(part);
        found = found instanceof Map ? found.get(key) : Array.isArray(found) ? found[Number(key)] : undefined;
      }
    } else if (fragment !== '') found = this.#named.get(`${own}#${fragment}`);
    if (found === undefined) throw invalidSchema(`the $ref ${ref} is neither in the schema nor among its references`);
    return this.#visit(found, own);
  }
}

function subschemasIn(keyword: string, value: JsonTree): JsonTree[] {
  if (APPLICATORS.has(keyword)) return [value].flat();
  if (!BY_NAME.has(keyword) || !(value instanceof Map)) return [];
  return [...value.values()].filter((each) => keyword !== 'dependencies' || !isStrings(each));
}

function urlOf(text: string, base: string): string | undefined {
  const url = text.length <= MAX_URL_LENGTH && URL.canParse(text, base) ? new URL(text, base).href : undefined;
  return url === undefined || url.length > MAX_URL_LENGTH ? undefined : url.replace(/#$/, '');
}

/** Unescapes a JSON Pointer token from a URL fragment (RFC 6901). */
function unescaped(part: string): string {
  const key = part.replaceAll('~1', '/').replaceAll('~0', '~');
  try {
    return decodeURIComponent(key);
  } catch {
    return key;
  }
}
