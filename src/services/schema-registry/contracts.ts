/**
 * A schema's metadata and rule set, which Confluent calls its data contract. They are interpreted by clients, not by
 * the registry. This module validates and merges them.
 */
import {
  type Metadata,
  PHASES,
  type Phase,
  type Rule,
  type RuleSet,
  readMetadata,
  readRuleSet,
  textOf,
} from '../../client/schemas/schema-content.ts';
import { isObject } from '../../common/json/json-objects.ts';
import { RegistryError } from './errors.ts';

/**
 * The metadata property that records a schema's version number. Setting it allows the same schema text to be registered
 * again as a new version.
 */
const VERSION = 'confluent:version';
const RULE_NAME = /^[\p{L}_][\p{L}\p{Nd}_-]{0,63}$/u;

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
