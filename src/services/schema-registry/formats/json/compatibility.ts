/**
 * Checks whether one JSON Schema accepts all documents that are valid under another. An exact check is too expensive in
 * general, so this follows the rules and problem names that Confluent documents for its registry.
 */
import { Comparison, checkDepth, type Incompatibility, problem } from '../format.ts';
import { JsonNumber, type JsonTree, numberOf, printJson } from '../json-tree.ts';
import { isMultipleOf } from '../scalars.ts';
import { arrayProblems, objectProblems } from './containers.ts';
import type { Shape } from './shapes.ts';

type Pairs = Comparison<Shape>;

const LIMITS: Readonly<Record<string, readonly string[]>> = {
  string: ['minLength', 'maxLength'],
  number: ['minimum', 'maximum', 'exclusiveMinimum', 'exclusiveMaximum'],
  array: ['minItems', 'maxItems', 'minContains', 'maxContains'],
  object: ['minProperties', 'maxProperties'],
};

export function jsonProblems(reader: Shape, writer: Shape): Incompatibility[] {
  const pairs: Pairs = new Comparison((...pair) => compare(pairs, ...pair));
  return pairs.of(reader, writer, '#');
}

function compare(pairs: Pairs, reader: Shape, writer: Shape): Incompatibility[] {
  if (reader.kind === 'any' || writer.kind === 'never') return [];
  if (reader.isCombination && writer.isCombination) return combinationProblems(pairs, reader, writer);
  if (reader.kind === writer.kind) return [...limitProblems(reader, writer), ...ownProblems(pairs, reader, writer)];
  const readerParts = reader.parts;
  const writerParts = writer.parts;
  if (reader.kind !== 'allOf' || readerParts.length === 1) {
    for (const part of readerParts) if (pairs.fits(part, writer)) return [];
  }
  if (writer.kind === 'allOf' || writerParts.length === 1) {
    for (const part of writerParts) if (pairs.fits(reader, part)) return [];
  }
  // Different versions of Kafka Connect's converter use different JSON types for decimals, so treat those types as
  // compatible.
  if ([reader, writer].every(({ json }) => json.get('connect.type') === 'bytes')) return [];
  return [problem('TYPE_CHANGED', '', `The type is ${reader.kind} in {reader} and ${writer.kind} in {writer}`)];
}

function limitProblems(reader: Shape, writer: Shape): Incompatibility[] {
  return (LIMITS[reader.kind] ?? []).flatMap((keyword) => {
    const limit = numberOf(reader.json.get(keyword));
    const before = numberOf(writer.json.get(keyword));
    const isUpper = /max/i.test(keyword);
    if (limit === undefined || (before !== undefined && (isUpper ? before <= limit : before >= limit))) return [];
    const change = before === undefined ? 'ADDED' : isUpper ? 'DECREASED' : 'INCREASED';
    const type = `${keyword.replace(/[A-Z]/, '_$&').toUpperCase()}_${change}`;
    return [problem(type, `/${keyword}`, `${keyword} is ${limit} in {reader} and ${before ?? 'not set'} in {writer}`)];
  });
}

/** Compares two subschemas of the same kind, such as two strings or two objects. */
function ownProblems(pairs: Pairs, reader: Shape, writer: Shape): Incompatibility[] {
  const both = (keyword: string) => [reader.json.get(keyword), writer.json.get(keyword)] as const;
  switch (reader.kind) {
    case 'object':
      return objectProblems(pairs, reader, writer);
    case 'array':
      return arrayProblems(pairs, reader, writer);
    case 'number':
      if (reader.isInteger && !writer.isInteger) {
        return [problem('TYPE_NARROWED', '', 'The type is integer in {reader} and number in {writer}')];
      }
      return multipleProblems(numberOf(reader.json.get('multipleOf')), numberOf(writer.json.get('multipleOf')));
    case 'string': {
      const [pattern, before] = both('pattern');
      if (pattern === undefined || pattern === before) return [];
      const type = before === undefined ? 'PATTERN_ADDED' : 'PATTERN_CHANGED';
      return [problem(type, '/pattern', 'There is a pattern in {reader} that {writer} does not have')];
    }
    case 'enum':
    case 'const': {
      const values = valuesOf(reader);
      const before = valuesOf(writer);
      if (before.isSubsetOf(values)) return [];
      const type = values.isSubsetOf(before) ? 'ENUM_ARRAY_NARROWED' : 'ENUM_ARRAY_CHANGED';
      return [problem(type, `/${reader.kind}`, 'Some values allowed by {writer} are missing from {reader}')];
    }
    case 'not': {
      const [excluded, before] = both('not');
      if (pairs.fits(writer.inner(before), reader.inner(excluded))) return [];
      return [
        problem('NOT_TYPE_EXTENDED', '/not', 'The not keyword excludes more values in {reader} than in {writer}'),
      ];
    }
    default:
      return [];
  }
}

function multipleProblems(step: number | undefined, before: number | undefined): Incompatibility[] {
  if (step === undefined || step === before || (before !== undefined && isMultipleOf(before, step))) return [];
  const change = before === undefined ? 'ADDED' : isMultipleOf(step, before) ? 'EXPANDED' : 'CHANGED';
  const why = `multipleOf is ${step} in {reader} and ${before ?? 'not set'} in {writer}`;
  return [problem(`MULTIPLE_OF_${change}`, '/multipleOf', why)];
}

function valuesOf({ kind, json }: Shape): Set<string> {
  const given = json.get(kind) ?? null;
  const values = new Set<string>();
  for (const each of kind === 'enum' && Array.isArray(given) ? given : Array<JsonTree>(1).fill(given)) {
    values.add(each instanceof JsonNumber ? String(Number(each.text)) : printJson(each, true));
  }
  return values;
}

function combinationProblems(pairs: Pairs, reader: Shape, writer: Shape): Incompatibility[] {
  const parts = distinctParts(reader);
  const before = distinctParts(writer);

  const isWider =
    reader.kind === writer.kind ||
    reader.kind === 'anyOf' ||
    (before.length === 1 && (parts.length === 1 || reader.kind === 'oneOf')) ||
    (parts.length === 1 && writer.kind === 'allOf');
  if (!isWider) {
    return [
      problem(
        'COMBINED_TYPE_CHANGED',
        '',
        `The schema kind is ${reader.kind} in {reader} and ${writer.kind} in {writer}`,
      ),
    ];
  }

  if (reader.kind === 'allOf' && parts.length > before.length) {
    return [problem('PRODUCT_TYPE_EXTENDED', '', 'There are more conditions in {reader} than in {writer}')];
  }
  if (writer.kind !== 'allOf' && parts.length < before.length) {
    return [problem('SUM_TYPE_NARROWED', '', 'There are fewer alternatives in {reader} than in {writer}')];
  }

  // Each writer subschema needs its own compatible reader subschema. This is a bipartite matching problem, solved here
  // with augmenting paths.
  const partners = new Map<Shape, Shape>();
  function place(written: Shape, tried: Set<Shape>, depth: number): boolean {
    checkDepth(depth);
    for (const part of [...parts.filter((each) => !partners.has(each)), ...partners.keys()]) {
      if (tried.has(part) || !pairs.fits(part, written)) continue;
      tried.add(part);
      const other = partners.get(part);
      if (other !== undefined && !place(other, tried, depth + 1)) continue;
      partners.set(part, written);
      return true;
    }
    return false;
  }

  for (const written of before) place(written, new Set(), 0);
  if (partners.size === Math.min(parts.length, before.length)) return [];
  return [
    problem('COMBINED_TYPE_SUBSCHEMAS_CHANGED', '', 'A subschema of {writer} has no compatible subschema in {reader}'),
  ];
}

function distinctParts({ parts, json }: Shape): Shape[] {
  const distinct = new Map<string, Shape>();
  for (const part of parts) {
    const text = part.json === json ? '' : printJson(part.json, true);
    distinct.set(`${part.kind} ${part.isInteger} ${text}`, part);
  }
  return [...distinct.values()];
}
