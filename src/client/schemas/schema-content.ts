/**
 * The content of a schema in `_schemas`, and its GUID. The registry and the code that copies schemas must agree on both.
 * Metadata and rule sets are read in canonical form, with defaults filled in and empty members removed.
 */
import { createHash } from 'node:crypto';
import { isObject, type JsonObject } from '../../common/json/json-objects.ts';

export interface Reference {
  /**
   * The name by which the schema refers to the referenced schema: an Avro type name, a JSON Schema URL, or a Protobuf
   * import path.
   */
  readonly name: string;
  readonly subject: string;
  readonly version: number;
}

export interface SchemaContent {
  readonly schemaType: string;
  readonly schema: string;
  readonly references: readonly Reference[];
  readonly metadata?: Metadata | undefined;
  readonly ruleSet?: RuleSet | undefined;
}

type Strings = Readonly<Record<string, string>>;

export interface Metadata {
  /** The tags of each field, keyed by field path. */
  readonly tags?: Readonly<Record<string, readonly string[]>> | undefined;
  readonly properties?: Strings | undefined;
  readonly sensitive?: readonly string[] | undefined;
}

export interface Rule {
  readonly name: string | undefined;
  readonly doc: string | undefined;
  readonly kind: string;
  readonly mode: string;
  readonly type: string | undefined;
  readonly tags: readonly string[] | undefined;
  readonly params: Strings | undefined;
  readonly expr: string | undefined;
  readonly onSuccess: string | undefined;
  readonly onFailure: string | undefined;
  readonly disabled: boolean;
}

export const PHASES = ['migrationRules', 'domainRules', 'encodingRules'] as const;
export type Phase = (typeof PHASES)[number];

export type RuleSet = { readonly [Key in Phase]?: readonly Rule[] | undefined } & {
  readonly enableAt?: string | undefined;
};

/** Reads the value of a SCHEMA record. Returns undefined if required fields are missing. */
export function readSchemaContent(value: JsonObject): (SchemaContent & { readonly guid: string }) | undefined {
  const { schema, schemaType, metadata, ruleSet, guid, md5 } = value;
  const references = value.references ?? [];
  if (typeof schema !== 'string') return undefined;
  if (!Array.isArray(references) || !references.every(isReference)) return undefined;
  const content = {
    schemaType: typeof schemaType === 'string' ? schemaType : 'AVRO',
    schema,
    references: references.map((each) => ({ name: each.name, subject: each.subject, version: each.version })),
    metadata: readMetadata(metadata),
    ruleSet: readRuleSet(ruleSet),
  };
  const digest = typeof md5 === 'string' ? formatGuid(Buffer.from(md5, 'base64')) : undefined;
  const known = [guid, digest].find(isGuid)?.toLowerCase() ?? guidOf(content);
  return { ...content, guid: known };
}

/** Computes a schema's GUID as Confluent's registry does: an MD5 digest of its content, formatted as a UUID. */
export function guidOf({ schema, references, metadata, ruleSet }: SchemaContent): string {
  const digest = createHash('md5').update(schema);
  for (const { name, subject, version } of references) {
    const number = Buffer.alloc(4);
    number.writeInt32BE(version | 0);
    digest.update(name).update(subject).update(number);
  }
  return formatGuid(digest.update(digestParts(metadata, ruleSet)).digest());
}

export function isGuid(value: unknown): value is string {
  return typeof value === 'string' && /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i.test(value);
}

export function formatGuid(bytes: Buffer): string {
  return bytes.toString('hex').replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
}

export function isInteger(value: unknown): value is number {
  return Number.isSafeInteger(value);
}

export function isReference(value: unknown): value is Reference {
  return (
    isObject(value) && typeof value.name === 'string' && typeof value.subject === 'string' && isInteger(value.version)
  );
}

/** Converts a JSON value to schema metadata. Returns undefined if the value is not an object. */
export function readMetadata(value: unknown): Metadata | undefined {
  if (!isObject(value)) return undefined;
  return {
    tags: mapOf(value.tags, (each) => setOf(each) ?? []),
    properties: mapOf(value.properties, textOf),
    sensitive: setOf(value.sensitive),
  };
}

/** Converts a JSON value to a rule set. Returns undefined if the value is not an object. */
export function readRuleSet(value: unknown): RuleSet | undefined {
  if (!isObject(value)) return undefined;
  const rulesOf = (list: unknown): Rule[] | undefined => (isList(list) ? list.map(readRule) : undefined);
  return {
    ...Object.fromEntries(PHASES.map((phase) => [phase, rulesOf(value[phase])])),
    enableAt: textOf(value.enableAt) || undefined,
  };
}

function readRule(value: unknown): Rule {
  const rule = isObject(value) ? value : {};
  const text = (name: string): string | undefined => textOf(rule[name]) || undefined;
  return {
    name: text('name'),
    doc: text('doc'),
    kind: text('kind') ?? 'TRANSFORM',
    mode: text('mode') ?? 'WRITEREAD',
    type: text('type'),
    tags: setOf(rule.tags),
    params: mapOf(rule.params, textOf),
    expr: text('expr'),
    onSuccess: text('onSuccess'),
    onFailure: text('onFailure'),
    disabled: text('disabled') === 'true',
  };
}

export function rulesOf(ruleSet: RuleSet | undefined): Rule[] {
  return PHASES.flatMap((phase) => ruleSet?.[phase] ?? []);
}

/** Serializes the metadata and rule set for the GUID digest, in the same order as Confluent's registry. */
function digestParts(metadata: Metadata | undefined, ruleSet: RuleSet | undefined): string {
  const FLAG = '\x01';
  const pairs = (map: Readonly<Record<string, unknown>> = {}): unknown[] =>
    Object.keys(map)
      .sort()
      .map((key) => [key, map[key]]);
  const ofRule = (rule: Rule): unknown[] => [
    [rule.name, rule.doc, rule.kind, rule.mode, rule.type, rule.tags, pairs(rule.params)],
    [rule.expr, rule.onSuccess, rule.onFailure, rule.disabled ? FLAG : ''],
  ];
  return [
    metadata && [FLAG, pairs(metadata.tags), pairs(metadata.properties), metadata.sensitive],
    ruleSet && [FLAG, rulesOf(ruleSet).map(ofRule), ruleSet.enableAt],
  ]
    .flat(6)
    .join('');
}

/** Coerces numbers and booleans to strings, as Confluent's registry does. */
export function textOf(value: unknown): string | undefined {
  return ['string', 'number', 'boolean'].includes(typeof value) ? String(value) : undefined;
}

function setOf(value: unknown): string[] | undefined {
  if (!isList(value)) return undefined;
  // Remove duplicates by sorting instead of using a Set, in which very long strings cause hash collisions (ADR 0075).
  const sorted = value.flatMap((each) => textOf(each) ?? []).sort();
  return sorted.filter((each, at) => each !== sorted[at - 1]);
}

function mapOf<T>(value: unknown, read: (each: unknown) => T | undefined): Record<string, T> | undefined {
  const entries = Object.entries(isObject(value) ? value : {}).flatMap(([key, given]) => {
    const each = read(given);
    return each === undefined ? [] : [[key, each] as const];
  });
  return entries.length === 0 ? undefined : Object.fromEntries(entries);
}

function isList(value: unknown): value is unknown[] {
  return Array.isArray(value) && value.length > 0;
}
