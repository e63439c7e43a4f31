/**
 * A schema's metadata and rule set, which Confluent calls its data contract. They are interpreted by clients, not by
 * the registry. Both are part of the schema's identity and GUID, so they are stored in canonical form, with defaults
 * filled in and empty members removed.
 */
import { RegistryError } from './errors.ts';
import { isObject } from './json-objects.ts';

type Strings = Readonly<Record<string, string>>;

export interface Metadata {
  /** The tags of each field, keyed by field path. */
  readonly tags?: Readonly<Record<string, readonly string[]>> | undefined;
  readonly properties?: Strings | undefined;
  readonly sensitive?: readonly string[] | undefined;
}

interface Rule {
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

const PHASES = ['migrationRules', 'domainRules', 'encodingRules'] as const;
type Phase = (typeof PHASES)[number];

export type RuleSet = { readonly [Key in Phase]?: readonly Rule[] | undefined } & {
  readonly enableAt?: string | undefined;
};

/**
 * The metadata property that records a schema's version number. Setting it allows the same schema text to be registered
 * again as a new version.
 */
const VERSION = 'confluent:version';
const RULE_NAME = /^[\p{L}_][\p{L}\p{Nd}_-]{0,63}$/u;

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

/** Parses a request's metadata. Throws INVALID_REQUEST if `readMetadata` would drop any part of it. */
export function checkedMetadata(value: unknown): Metadata | undefined {
  if (value === undefined) return undefined;
  if (isObject(value) && isMap(value.tags, isTexts) && isMap(value.properties, isText) && isTexts(value.sensitive)) {
    return readMetadata(value);
  }
  const why =
    'metadata must be an object with tags (lists of strings by path), properties (strings) and sensitive (a list)';
  throw new RegistryError('INVALID_REQUEST', why);
}

/** Parses a request's rule set. Throws INVALID_RULE_SET if it contains a rule that clients cannot run. */
export function checkedRuleSet(value: unknown): RuleSet | undefined {
  if (value === undefined) return undefined;
  const isRule = (rule: unknown): boolean => isObject(rule) && isTexts(rule.tags) && isMap(rule.params, isText);
  const isRules = (list: unknown): boolean => Array.isArray(list) && list.every(isRule);
  const ruleSet = isObject(value) && PHASES.every((each) => isRules(value[each] ?? [])) && readRuleSet(value);
  const invalid = (why: string) => new RegistryError('INVALID_RULE_SET', `Invalid rule set: ${why}`);
  if (!ruleSet) throw invalid(`${PHASES.join(', ')} must be lists of rules, whose tags and params are strings`);
  const names = new Set<string | undefined>();
  for (const phase of PHASES) {
    for (const rule of ruleSet[phase] ?? []) {
      const problem = names.has(rule.name) ? 'has a duplicate name' : problemOf(rule, phase);
      if (problem !== undefined) throw invalid(`the rule ${rule.name ?? 'without a name'} ${problem}`);
      names.add(rule.name);
    }
  }
  return ruleSet;
}

function problemOf({ name = '', kind, mode, type, onSuccess, onFailure }: Rule, phase: Phase): string | undefined {
  const modes = phase === 'migrationRules' ? ['UPGRADE', 'DOWNGRADE', 'UPDOWN'] : ['WRITE', 'READ', 'WRITEREAD'];
  if (!RULE_NAME.test(name)) return 'needs a name of up to 64 letters, digits, _ and -, beginning with a letter or _';
  if (type === undefined) return 'needs a type';
  if (kind !== 'TRANSFORM' && kind !== 'CONDITION') return 'needs the kind TRANSFORM or CONDITION';
  if (!modes.includes(mode)) return `is in ${phase}, so its mode must be one of ${modes.join(', ')}`;
  const hasTwoActions = [onSuccess, onFailure].some((each) => each?.includes(','));
  return hasTwoActions && mode !== modes[2] ? `has two actions, so its mode must be ${modes[2]}` : undefined;
}

export function rulesOf(ruleSet: RuleSet | undefined): Rule[] {
  return PHASES.flatMap((phase) => ruleSet?.[phase] ?? []);
}

/** Merges several layers of metadata key by key. Later layers take precedence. */
export function mergedMetadata(...layers: (Metadata | undefined)[]): Metadata | undefined {
  const given = layers.filter((each) => each !== undefined);
  if (given.length === 0) return undefined;
  return readMetadata({
    tags: Object.fromEntries(given.flatMap((each) => Object.entries(each.tags ?? {}))),
    properties: Object.fromEntries(given.flatMap((each) => Object.entries(each.properties ?? {}))),
    sensitive: given.flatMap((each) => each.sensitive ?? []),
  });
}

/**
 * Merges rule sets, keeping the rules in layer order. A rule replaces any rule of the same name from an earlier layer.
 */
export function mergedRuleSet(...layers: (RuleSet | undefined)[]): RuleSet | undefined {
  const given = layers.filter((each) => each !== undefined);
  if (given.length === 0) return undefined;
  const merged = (phase: Phase): Rule[] => {
    const all = given.flatMap((each) => each[phase] ?? []);
    const last = new Map(all.map((rule) => [rule.name, rule]));
    return all.filter((rule) => last.get(rule.name) === rule);
  };
  return readRuleSet({
    ...Object.fromEntries(PHASES.map((phase) => [phase, merged(phase)])),
    enableAt: given.findLast((each) => each.enableAt !== undefined)?.enableAt,
  });
}

export function versionIn(metadata: Metadata | undefined): string | undefined {
  return metadata?.properties?.[VERSION];
}

/**
 * Returns a copy of the metadata with the `confluent:version` property set.
 * @param version the version number, or undefined to remove the property
 */
export function withVersion(metadata: Metadata | undefined, version: number | undefined): Metadata | undefined {
  return readMetadata({ ...metadata, properties: { ...metadata?.properties, [VERSION]: version } });
}

/** Serializes the metadata and rule set for the GUID digest, in the same order as Confluent's registry. */
export function digestParts(metadata: Metadata | undefined, ruleSet: RuleSet | undefined): string {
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
function textOf(value: unknown): string | undefined {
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

function isText(value: unknown): boolean {
  return textOf(value) !== undefined;
}

/** Whether the value is a list of strings, or is missing. */
function isTexts(value: unknown): boolean {
  const list = value ?? [];
  return Array.isArray(list) && list.every(isText);
}

function isMap(value: unknown, holds: (each: unknown) => boolean): boolean {
  const map = value ?? {};
  return isObject(map) && Object.values(map).every(holds);
}
