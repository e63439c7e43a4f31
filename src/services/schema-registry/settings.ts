/**
 * Registry configs and modes. Each applies to a scope, which is a subject, a context (such as `:.staging:`), or the
 * default context (the empty name). Unset values are inherited from the scope's context, then from the global context.
 */

import type { JsonObject } from '../../common/json/json-objects.ts';
import { abridged } from '../../common/text/wording.ts';
import { checkedMetadata, checkedRuleSet } from './contracts.ts';
import { invalidValue, RegistryError, unsupported } from './errors.ts';
import { checkUnreferenced, filtered, permanentDeletion, type Scan, subjectNotFound, tombstones } from './queries.ts';
import { isSavedChoice, topicPartOf } from './saved-choice.ts';
import { type SchemaVersion, type StoreRecord, subjectKey, subjectRecord } from './store/records.ts';
import type { RegistryState } from './store/state.ts';
import type { Decision } from './store/store.ts';
import { contextOf, DEFAULT_CONTEXT, GLOBAL_CONTEXT, qualified, scopeMatcher } from './subjects.ts';
import { FRAMINGS } from './wire.ts';

const LEVELS = ['NONE', ...['BACKWARD', 'FORWARD', 'FULL'].flatMap((level) => [level, `${level}_TRANSITIVE`])];
const MODES = ['READWRITE', 'READONLY', 'READONLY_OVERRIDE', 'IMPORT'];
const DEFAULT_CONFIG = { compatibilityLevel: 'BACKWARD' };

/** Validates a setting and returns the value to store. Throws if the value is invalid. */
type Check = (value: unknown, name: string) => unknown;

function ofType(type: 'string' | 'boolean'): Check {
  return (value, name) => {
    if (typeof value === type) return value;
    throw new RegistryError('INVALID_REQUEST', `${name} must be a ${type}, not ${JSON.stringify(value)}`);
  };
}

/** Returns a check for a setting that supports only one value. */
function only(supported: unknown): Check {
  return (value, name) => {
    if (value === supported) return value;
    throw unsupported(`${name}=${JSON.stringify(value)}`);
  };
}

function checkedLevel(value: unknown): string {
  const level = typeof value === 'string' ? value.toUpperCase() : '';
  if (LEVELS.includes(level)) return level;
  // confluent-kafka-python's tests match "Invalid compatibility level".
  const why = `Invalid compatibility level ${abridged(String(JSON.stringify(value)))}; use one of ${LEVELS.join(', ')}`;
  throw new RegistryError('INVALID_COMPATIBILITY_LEVEL', why);
}

function checkedPlainSchema(value: unknown): unknown {
  if (isSavedChoice(value)) return value;
  throw invalidValue(
    `plainSchema must have a subject, and may have a version, a message and a framing (${FRAMINGS.join(', ')})`,
  );
}

const SETTINGS: ReadonlyMap<string, Check> = new Map(
  Object.entries({
    compatibilityLevel: checkedLevel,
    alias: ofType('string'),
    normalize: ofType('boolean'),
    validateFields: ofType('boolean'),
    validateNewSchemas: ofType('boolean'),
    compatibilityGroup: ofType('string'),
    defaultMetadata: checkedMetadata,
    overrideMetadata: checkedMetadata,
    defaultRuleSet: checkedRuleSet,
    overrideRuleSet: checkedRuleSet,
    compatibilityPolicy: only('STRICT'),
    validateRules: only(false),
    plainSchema: checkedPlainSchema,
  }),
);

/**
 * Returns the scopes whose settings apply to `scope`, from least to most specific: the global context, the scope's
 * context, and the scope itself.
 */
function scopesOf(scope: string): string[] {
  return [qualified('', GLOBAL_CONTEXT), qualified('', contextOf(scope)), scope];
}

export function configIn(state: RegistryState, scope: string): JsonObject {
  return Object.assign({}, DEFAULT_CONFIG, ...scopesOf(scope).map((each) => state.configs.get(each)));
}

export function modeIn(state: RegistryState, scope: string): string {
  const modes = scopesOf(scope).flatMap((each) => state.modes.get(each) ?? []);
  return modes.includes('READONLY_OVERRIDE') ? 'READONLY_OVERRIDE' : (modes.at(-1) ?? 'READWRITE');
}

export function checkWritable(state: RegistryState, scope: string): void {
  if (!modeIn(state, scope).startsWith('READONLY')) return;
  const what = scope === '' ? 'the registry' : `'${scope}'`;
  throw new RegistryError(
    'OPERATION_NOT_PERMITTED',
    `The mode of ${what} is ${modeIn(state, scope)}; set it to READWRITE to make changes`,
  );
}

/**
 * Returns a scope's config.
 * @param isInherited what to do if the scope has no config of its own: if true, return the inherited config; if false,
 * throw
 */
export function configOf(state: RegistryState, scope: string, isInherited: boolean): JsonObject {
  if (isInherited || scope === '') return configIn(state, scope);
  const own = state.configs.get(scope);
  if (own !== undefined) return { compatibilityLevel: configIn(state, scope).compatibilityLevel, ...own };
  // Setup scripts match "does not have subject-level compatibility configured" to decide whether to set a level.
  throw new RegistryError(
    'NO_SUBJECT_CONFIG',
    `'${scope}' does not have subject-level compatibility configured; add defaultToGlobal=true to read the inherited level`,
  );
}

export function modeOf(state: RegistryState, scope: string, isInherited: boolean): string {
  const mode = isInherited || scope === '' ? modeIn(state, scope) : state.modes.get(scope);
  if (mode !== undefined) return mode;
  // Redpanda Connect's migrator matches "does not have subject-level mode configured".
  throw new RegistryError(
    'NO_SUBJECT_MODE',
    `'${scope}' does not have subject-level mode configured; add defaultToGlobal=true to read the inherited mode`,
  );
}

/**
 * Merges the request into the scope's settings; a null value removes a setting. The result lists all of the scope's
 * settings.
 */
export function updateConfig(state: RegistryState, scope: string, request: JsonObject): Decision<JsonObject> {
  // Requests normally use the field `compatibility`. Also accept `compatibilityLevel`, the name used in responses,
  // because some tools send a response back as a request.
  const { compatibility, ...others } = request;
  const changes = compatibility === undefined ? others : { ...others, compatibilityLevel: compatibility };
  const config = new Map(Object.entries(state.configs.get(scope) ?? {}));
  for (const [name, value] of Object.entries(changes)) {
    const check = SETTINGS.get(name);
    if (value === null) config.delete(name);
    else if (check === undefined) throw unsupported(`The setting ${name}`);
    else config.set(name, check(value, name));
  }
  if (config.has('plainSchema') && (contextOf(scope) !== DEFAULT_CONTEXT || !topicPartOf(scope)?.topic)) {
    throw new RegistryError('INVALID_REQUEST', 'plainSchema is a setting of the subjects TOPIC-value and TOPIC-key');
  }
  checkWritable(state, scope);
  const stored = Object.fromEntries(config);
  const { compatibilityLevel, ...rest } = stored;
  return { records: [subjectRecord('CONFIG', scope, stored)], result: { ...rest, compatibility: compatibilityLevel } };
}

/** Deletes a scope's config and returns it. */
export function deleteConfig(state: RegistryState, scope: string): Decision<JsonObject> {
  const isSet = state.configs.has(scope);
  if (!isSet && scope !== '') throw subjectNotFound(scope);
  checkWritable(state, scope);
  const records = tombstones(state, isSet ? [scope] : [], (each) => subjectKey('CONFIG', each));
  return { records, result: configOf(state, scope, false) };
}

/**
 * Sets a scope's mode. Unless `isForced`, switching to IMPORT requires that the scope has no live schemas, and
 * permanently deletes its soft-deleted schemas.
 * @param given the new mode; undefined or null removes the mode
 */
export function* updateMode(
  state: RegistryState,
  scope: string,
  given: unknown,
  isForced: boolean,
): Scan<Decision<string | undefined>> {
  if (given === undefined || given === null) return { records: modeDeletion(state, [scope]), result: undefined };
  const mode = typeof given === 'string' ? given.toUpperCase() : '';
  if (!MODES.includes(mode)) {
    throw new RegistryError(
      'INVALID_MODE',
      `${abridged(JSON.stringify(given))} is not a mode; use one of ${MODES.join(', ')}`,
    );
  }
  const beginsImport = mode === 'IMPORT' && modeIn(state, scope) !== 'IMPORT' && !isForced;
  const versions: SchemaVersion[] = [];
  for (const subject of beginsImport ? yield* filtered(state.subjects(), scopeMatcher(scope)) : []) {
    if (state.versions(subject).length > 0) {
      throw new RegistryError(
        'OPERATION_NOT_PERMITTED',
        `IMPORT mode needs an empty scope, but subject '${subject}' has schemas; delete them, or add force=true`,
      );
    }
    for (const each of state.versions(subject, true)) versions.push(each);
    yield;
  }
  yield* checkUnreferenced(state, versions, true);
  return { records: [...permanentDeletion(state, versions), subjectRecord('MODE', scope, { mode })], result: mode };
}

/**
 * Deletes the mode of a subject or context.
 * @param isRecursive for a context, whether to also delete the modes of its subjects
 */
export function* deleteMode(
  state: RegistryState,
  scope: string,
  isRecursive: boolean,
): Scan<Decision<string | undefined>> {
  const mode = scope === '' ? modeIn(state, scope) : state.modes.get(scope);
  if (mode === undefined && !isRecursive) throw subjectNotFound(scope);
  const scopes = isRecursive ? yield* filtered(state.modes.keys(), scopeMatcher(scope)) : [scope];
  return { records: modeDeletion(state, scopes), result: mode };
}

function modeDeletion(state: RegistryState, scopes: readonly string[]): StoreRecord[] {
  const set = scopes.filter((each) => state.modes.has(each));
  return tombstones(state, set, (each) => subjectKey('MODE', each));
}
