/**
 * Checks the compatibility of object and array schemas. A schema's "content model" defines how it treats properties or
 * items that it does not list.
 */
import { type Comparison, type Incompatibility, problem } from '../format.ts';
import { isStrings, type JsonTree } from '../json-tree.ts';
import { patternOf } from './patterns.ts';
import type { Shape } from './shapes.ts';

type Pairs = Comparison<Shape>;

const OPEN_HINT = '; new properties can be added to a schema that has "additionalProperties": false';

export function objectProblems(pairs: Pairs, reader: Shape, writer: Shape): Incompatibility[] {
  const problems: Incompatibility[] = [];
  const properties = reader.members('properties');
  const before = writer.members('properties');
  const required = namesIn(reader.json.get('required'));
  const wasRequired = namesIn(writer.json.get('required'));

  for (const name of new Set([...before.keys(), ...properties.keys()])) {
    const path = `/properties/${name}`;
    const now = properties.get(name);
    const then = before.get(name);
    const isNeeded = required.has(name) && now !== undefined && !hasDefault(reader, now);

    if (now !== undefined && then !== undefined) {
      problems.push(...pairs.of(reader.inner(now), writer.inner(then), path));
      if (isNeeded && !wasRequired.has(name)) {
        const why = `${name} is required in {reader}, without a default, and optional in {writer}`;
        problems.push(problem('REQUIRED_ATTRIBUTE_ADDED', `/required/${name}`, why));
      }
    } else if (now === undefined) {
      const rest = restOfObject(reader, name);
      problems.push(...removed(pairs, 'PROPERTY', path, rest, writer.inner(then)));
    } else {
      const rest = restOfObject(writer, name);
      problems.push(...added(pairs, 'PROPERTY', path, reader.inner(now), rest));
      if (isNeeded && rest.kind !== 'any') {
        const why = `${name} is required in {reader}, without a default, and missing in {writer}`;
        problems.push(problem('REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL', path, why));
      }
    }
  }

  for (const keyword of ['additionalProperties', 'unevaluatedProperties']) {
    const now = reader.inner(reader.json.get(keyword));
    const then = writer.inner(writer.json.get(keyword));
    problems.push(...restProblems(pairs, keyword, now, then));
  }

  return [...problems, ...dependencyProblems(pairs, reader, writer)];
}

export function arrayProblems(pairs: Pairs, reader: Shape, writer: Shape): Incompatibility[] {
  const now = itemsOf(reader);
  const then = itemsOf(writer);
  const problems = pairs.of(now.all, then.all, '/items');
  for (let at = 0; at < Math.max(now.listed.length, then.listed.length); at++) {
    const path = `/items/${at}`;
    const item = reader.inner(now.listed[at]);
    const before = writer.inner(then.listed[at]);
    if (at >= now.listed.length) problems.push(...removed(pairs, 'ITEM', path, now.rest, before));
    else if (at >= then.listed.length) problems.push(...added(pairs, 'ITEM', path, item, then.rest));
    else problems.push(...pairs.of(item, before, path));
  }
  problems.push(...restProblems(pairs, 'additionalItems', now.additional, then.additional));
  problems.push(...restProblems(pairs, 'unevaluatedItems', now.unevaluated, then.unevaluated));
  if (reader.json.get('uniqueItems') === true && writer.json.get('uniqueItems') !== true) {
    problems.push(
      problem('UNIQUE_ITEMS_ADDED', '/uniqueItems', 'Items must be unique in {reader}, but not in {writer}'),
    );
  }
  return problems;
}

/** Draft 2020-12 renamed `items` to `prefixItems`, and `additionalItems` to `items`. */
function itemsOf(array: Shape) {
  const { json } = array;
  const prefix = json.get('prefixItems');
  const items = json.get('items');
  const listed = Array.isArray(prefix) ? prefix : Array.isArray(items) ? items : [];
  const additional = array.inner(prefix === undefined ? json.get('additionalItems') : items);
  const unevaluated = array.inner(json.get('unevaluatedItems'));
  const all = array.inner(prefix === undefined ? items : undefined);
  return { listed, all, additional, unevaluated, rest: additional.kind === 'any' ? unevaluated : additional };
}

/** Returns the subschema that applies to a property that is not listed in the object's `properties`. */
function restOfObject(object: Shape, name: string): Shape {
  for (const [pattern, schema] of object.members('patternProperties')) {
    if (patternOf(pattern)?.(name) === true) return object.inner(schema);
  }
  const additional = object.inner(object.json.get('additionalProperties'));
  return additional.kind === 'any' ? object.inner(object.json.get('unevaluatedProperties')) : additional;
}

/**
 * Checks a property or item that only the reader schema defines. Data from the writer may contain any value there that
 * `rest`, the writer's schema for unlisted properties or items, allows.
 */
function added(pairs: Pairs, what: string, path: string, listed: Shape, rest: Shape): Incompatibility[] {
  if (pairs.fits(listed, rest)) return [];
  const model = rest.kind === 'any' ? 'TO_OPEN' : 'NOT_COVERED_BY_PARTIALLY_OPEN';
  const why = `The ${what.toLowerCase()} is defined only in {reader}, and {writer} allows other values there${what === 'ITEM' ? '' : OPEN_HINT}`;
  return [problem(`${what}_ADDED_${model}_CONTENT_MODEL`, path, why)];
}

/**
 * Checks a property or item that only the writer schema defines. Its values must be accepted by `rest`, the reader's
 * schema for unlisted properties or items.
 */
function removed(pairs: Pairs, what: string, path: string, rest: Shape, listed: Shape): Incompatibility[] {
  if (pairs.fits(rest, listed)) return [];
  const model = rest.kind === 'never' ? 'FROM_CLOSED' : 'NOT_COVERED_BY_PARTIALLY_OPEN';
  return [
    problem(`${what}_REMOVED_${model}_CONTENT_MODEL`, path, 'It is defined only in {writer}, and {reader} rejects it'),
  ];
}

function restProblems(pairs: Pairs, keyword: string, reader: Shape, writer: Shape): Incompatibility[] {
  const problems = pairs.of(reader, writer, `/${keyword}`);
  if (problems.length === 0 || (reader.kind !== 'never' && writer.kind !== 'any')) return problems;
  const type = `${keyword.replace(/[A-Z]/, '_$&').toUpperCase()}_${reader.kind === 'never' ? 'REMOVED' : 'NARROWED'}`;
  return [problem(type, `/${keyword}`, `${keyword} is more restrictive in {reader} than in {writer}`)];
}

function dependencyProblems(pairs: Pairs, reader: Shape, writer: Shape): Incompatibility[] {
  const dependenciesOf = (object: Shape, areNames: boolean): Map<string, JsonTree> => {
    const all = ['dependencies', 'dependentRequired', 'dependentSchemas'].flatMap((key) => [...object.members(key)]);
    return new Map(all.filter(([, value]) => Array.isArray(value) === areNames));
  };
  const problems: Incompatibility[] = [];
  for (const kind of ['ARRAY', 'SCHEMA']) {
    const before = dependenciesOf(writer, kind === 'ARRAY');
    for (const [name, now] of dependenciesOf(reader, kind === 'ARRAY')) {
      const then = before.get(name);
      const path = `/dependencies/${name}`;
      const names = namesIn(now);
      const namesBefore = namesIn(then);
      const why = `${name} has more dependencies in {reader} than in {writer}`;
      if (then === undefined) problems.push(problem(`DEPENDENCY_${kind}_ADDED`, path, why));
      else if (kind === 'SCHEMA') problems.push(...pairs.of(reader.inner(now), writer.inner(then), path));
      else if (!names.isSubsetOf(namesBefore)) {
        const change = namesBefore.isSubsetOf(names) ? 'EXTENDED' : 'CHANGED';
        problems.push(problem(`DEPENDENCY_ARRAY_${change}`, path, why));
      }
    }
  }
  return problems;
}

function hasDefault(object: Shape, property: JsonTree): boolean {
  return (property instanceof Map && property.has('default')) || object.inner(property).json.has('default');
}

function namesIn(list: JsonTree | undefined): ReadonlySet<string> {
  return new Set(isStrings(list) ? list : []);
}
