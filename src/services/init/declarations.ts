/**
 * Validates the declared state (the content of an init file) and converts it to request parameters. Every check that
 * does not require a running broker is done here.
 */
import { resolve } from 'node:path';
import { Ajv } from 'ajv';
import {
  type Acl,
  AclOperation,
  AclPermission,
  CLUSTER_NAME,
  PatternType,
  ResourceType,
  WILDCARD,
} from '../../../protocol/acls.ts';
import { isScheduleHeader } from '../../../protocol/samsa/scheduling.ts';
import { type ScramMechanism, scramMechanisms } from '../../../protocol/sasl/scram.ts';
import { aclMistake, userMistake } from '../../admin/rule-mistakes.ts';
import type { Message } from '../../client/messages.ts';
import type { NewTopic } from '../../client/resources/topics.ts';
import type { SchemaContent } from '../../client/schemas/schema-content.ts';
import { InitError } from '../../common/config/config-error.ts';
import { findBrokerKey, findThrottleKey } from '../../common/config/settings.ts';
import { rejectUnknownTopicConfigs } from '../../common/config/topic-keys.ts';
import { plainValue } from '../../common/config/units.ts';
import { readTextFile } from '../../common/platform/files/read-text-file.ts';
import { invalid } from '../records/json/invalid.ts';
import { toBytes, toHeaders } from '../records/json/json-values.ts';
import type { ConversionOptions } from '../schema-registry/formats/conversion.ts';
import type { Choice, Choices } from '../schema-registry/values.ts';
import { DeclaredRecords } from './declared-records.ts';
import initSchema from './init.schema.json' with { type: 'json' };
import type { InitAcl, InitRecord, InitSchema, InitState, InitTopic, InitUser } from './init-state.ts';
import { fileRecords, withFileDefaults } from './records-file.ts';
import { type Path, placeIn, type Source } from './source.ts';

/** Returns the source location of a declaration, or of a path within it, for use as an error message prefix. */
type Place = (...path: Path) => string;

export interface InitDeclaration {
  readonly place: Place;
}

export interface DeclaredTopic extends InitDeclaration, NewTopic, Choices {
  readonly records: DeclaredRecords;
  readonly conversion: ConversionOptions;
  /** What was skipped or named while reading its file. */
  readonly notes: readonly string[];
  /** Whether every start creates the topic if it is missing, even if an operator has deleted it. */
  readonly isRecreated?: boolean;
}

export interface DeclaredSchema extends InitDeclaration, SchemaContent {
  readonly subject: string;
  readonly compatibility: string | undefined;
}

export interface Declarations {
  readonly backup: (InitDeclaration & { readonly directory: string }) | undefined;
  readonly topics: readonly DeclaredTopic[];
  readonly configs: readonly (InitDeclaration & { readonly name: string; readonly value: string })[];
  readonly schemas: readonly DeclaredSchema[];
  readonly users: readonly (InitDeclaration & {
    readonly name: string;
    readonly password: string;
    readonly mechanisms: readonly ScramMechanism[];
  })[];
  readonly acls: readonly (InitDeclaration & { readonly rules: readonly Acl[] })[];
}

/**
 * Validates the declared state and converts it to declarations. Rejects with an `InitError` that gives the location of
 * the first error.
 */
export async function declarationsOf(source: Source): Promise<Declarations> {
  const { backup, topics = [], configs = {}, schemas = [], users = [], acls = [] } = matchingSchema(source);
  const placeAt =
    (...base: Path): Place =>
    (...path) =>
      placeIn(source, [...base, ...path]);
  for (const [kind, all] of Object.entries({ topics, users })) {
    const seen = new Set<string>();
    for (const [at, { name }] of all.entries()) {
      if (seen.has(name)) throw new InitError(`${placeIn(source, [kind, at])}: ${name} is declared twice`);
      seen.add(name);
    }
  }
  return {
    backup:
      backup === undefined ? undefined : { place: placeAt('backup'), directory: resolve(source.directory, backup) },
    topics: await Promise.all(topics.map((topic, at) => declaredTopic(topic, placeAt('topics', at), source))),
    configs: Object.entries(configs).map(([name, value]) => {
      const place = placeAt('configs', name);
      // Check the name here, because the broker, like Kafka, would accept and store an unknown dynamic config.
      const isKnown = name.startsWith('listener.name.') || (findBrokerKey(name) ?? findThrottleKey(name)) !== undefined;
      if (!isKnown) throw new InitError(`${place()} is not a broker config`);
      return { place, name, value: plainValue(name, String(value)) };
    }),
    schemas: await Promise.all(schemas.map((each, at) => declaredSchema(each, placeAt('schemas', at), source))),
    users: await Promise.all(users.map((each, at) => declaredUser(each, placeAt('users', at), source))),
    acls: acls.map((acl, at) => declaredAcl(acl, placeAt('acls', at))),
  };
}

const validate = new Ajv({
  verbose: true,
  allowUnionTypes: true,
  validateSchema: false,
  meta: false,
  code: { optimize: false },
}).compile<InitState>(initSchema);

/** Checks the content against the JSON Schema, and replaces each `recordsFile` with its records. */
export async function validated(source: Source): Promise<InitState> {
  const state = matchingSchema(source);
  const inlined = async (topic: InitTopic, at: number): Promise<InitTopic> => {
    const groups: InitRecord[][] = [];
    const place = (...path: Path): string => placeIn(source, ['topics', at, ...path]);
    await readRecordsFile(topic, source, place, (group) => groups.push(group));
    if (topic.recordsFile === undefined) return topic;
    const { keyField, ...rest } = withFileDefaults(topic);
    return {
      ...rest,
      ...(rest.csv && keyField !== undefined && { keyField }),
      records: [...groups.flat(), ...(topic.records ?? [])],
    };
  };
  return { ...state, ...(state.topics && { topics: await Promise.all(state.topics.map(inlined)) }) };
}

function matchingSchema(source: Source): InitState {
  const { content } = source;
  if (validate(content)) return content;
  const { instancePath, keyword, params } = validate.errors!.at(-1)!;
  const path = instancePath.split('/').slice(1);
  const indexed = path.map((name) => (/^\d+$/.test(name) ? Number(name) : name));
  if (path[0] === 'users' && path[2] === 'password') {
    throw new InitError(`${placeIn(source, indexed)} must be a non-empty quoted string`);
  }
  const location = source.locate([...indexed, ...(params.additionalProperty ? [params.additionalProperty] : [])]);
  // Use a generic message here, because the default validation message quotes the invalid text, which may be part of a
  // password.
  if (path[0] === 'users' && path.length <= 2 && keyword !== 'required') {
    throw new InitError(`${location}: users must be a list of { name, password, mechanisms }; put passwords in quotes`);
  }
  throw new InitError(`${location}: ${invalid(validate.errors, 'the declared state').message}`);
}

async function declaredTopic(topic: InitTopic, place: Place, source: Source): Promise<DeclaredTopic> {
  const { name, partitions, replicationFactor, configs = {}, keySchema, valueSchema, csv } = withFileDefaults(topic);
  for (const key of Object.keys(configs)) {
    checked(place, ['configs', key], () => rejectUnknownTopicConfigs({ [key]: '' }));
  }

  const records = new DeclaredRecords();
  const notes = await readRecordsFile(topic, source, place, (group) => records.add(group));
  const listed = topic.records ?? [];
  records.add(listed.map((each, at) => checked(place, ['records', at], () => declaredRecord(each, topic))));
  return {
    place,
    name,
    ...(partitions !== undefined && { numPartitions: partitions }),
    ...(replicationFactor !== undefined && { replicationFactor }),
    configs: Object.fromEntries(Object.entries(configs).map(([key, value]) => [key, plainValue(key, String(value))])),
    keySchema: keySchema && (await declaredChoice(keySchema, () => place('keySchema'), source)),
    valueSchema: valueSchema && (await declaredChoice(valueSchema, () => place('valueSchema'), source)),
    records,
    notes,
    conversion: { ...csv, csv: csv !== undefined, keyField: topic.keyField },
  };
}

async function declaredChoice(
  { file, importPaths, ...choice }: NonNullable<InitTopic['valueSchema']>,
  place: () => string,
  { directory }: Source,
): Promise<Choice> {
  const { subject, version, message, plain, framing } = choice;
  if (framing !== undefined && plain !== true) throw new InitError(`${place()} has a framing, so it needs plain: true`);
  if ((subject === undefined) === (file === undefined)) throw new InitError(`${place()} needs either subject or file`);
  if (file === undefined) {
    if (importPaths !== undefined) throw new InitError(`${place()} has importPaths, which apply only to a file`);
    return choice;
  }
  if (version !== undefined) throw new InitError(`${place()} has a version, which applies only to a subject`);
  if (plain !== true) {
    throw new InitError(
      `${place()} has a file, so it needs plain: true. To write a schema ID, list the file in schemas`,
    );
  }

  const { readSchemaFiles } = await import('../schema-registry/load.ts');
  const options = { message, framing, importPaths: importPaths?.map((each) => resolve(directory, each)) };
  return readSchemaFiles(resolve(directory, file), options).catch((cause: Error) => {
    throw new InitError(`${place()}: ${cause.message}`, { cause });
  });
}

function declaredRecord(record: InitRecord, { name, partitions }: InitTopic): Message {
  const { key, value, headers, partition, timestamp } = record;
  if (partition !== undefined && partitions !== undefined && partition >= partitions) {
    throw new RangeError(`${name} has no partition ${partition}; its partition count is ${partitions}`);
  }
  const list = toHeaders(headers, 'headers');
  if (list.some(isScheduleHeader)) throw new TypeError('a seed record cannot be delayed; remove the header');
  return { key: toBytes(key, 'key'), value: toBytes(value, 'value'), headers: list, partition, timestamp };
}

/** Resolves with the notes on the file. */
async function readRecordsFile(
  topic: InitTopic,
  source: Source,
  place: Place,
  add: (records: InitRecord[]) => void,
): Promise<string[]> {
  // The content has been validated.
  const { schemas = [] }: InitState = Object(source.content);
  const notes: string[] = [];
  try {
    const groups = fileRecords(topic, source.directory, schemas.length, (note) => notes.push(note));
    for await (const group of groups) add(group);
    return notes;
  } catch (cause) {
    throw new InitError(`${place('recordsFile')}: ${cause instanceof Error ? cause.message : cause}`, { cause });
  }
}

async function declaredSchema(given: InitSchema, place: Place, source: Source): Promise<DeclaredSchema> {
  const { subject, schemaType = 'AVRO', schema, file, references = [], compatibility } = given;
  if ((schema === undefined) === (file === undefined)) throw new InitError(`${place()} needs either schema or file`);
  const inline = typeof schema === 'string' ? schema : JSON.stringify(schema);
  const text = file === undefined ? inline : await readBeside(source, file, () => place('file'));
  return { place, subject, schemaType, schema: text, references, compatibility };
}

async function declaredUser(user: InitUser, place: Place, source: Source) {
  const { name, password: inline, passwordFile: file, mechanisms } = user;
  const mistake = userMistake(name);
  if (mistake !== undefined) throw new InitError(`${place()}: ${mistake}`);
  if ((inline === undefined) === (file === undefined)) {
    throw new InitError(`${place()} needs either password or passwordFile`);
  }
  const password = inline ?? (await readBeside(source, file!, () => place('passwordFile'))).replace(/\r?\n$/, '');
  if (password === '') throw new InitError(`${place('passwordFile')}: the file is empty`);
  return {
    place,
    name,
    password,
    mechanisms: scramMechanisms.filter((each) => mechanisms?.includes(each.name) ?? true),
  };
}

function readBeside(source: Source, file: string, place: () => string): Promise<string> {
  return readTextFile(resolve(source.directory, file)).catch((cause: Error) => {
    throw new InitError(`${place()}: ${cause.message}`, { cause });
  });
}

function declaredAcl(acl: InitAcl, place: Place): Declarations['acls'][number] {
  const { principal, operations, patternType = 'LITERAL', permission = 'ALLOW', host = WILDCARD } = acl;
  const { resourceType, resourceName = resourceType === 'CLUSTER' ? CLUSTER_NAME : undefined } = acl;
  if (resourceName === undefined) throw new InitError(`${place()} needs a resourceName; use "*" for all`);
  // The lookup cannot fail, because the JSON Schema allows only known names.
  const codeOf = (codes: Readonly<Record<string, number>>, name: string): number => codes[name]!;
  const common = {
    resourceType: codeOf(ResourceType, resourceType),
    resourceName,
    patternType: PatternType[patternType],
    principal,
    host,
    permissionType: AclPermission[permission],
  };
  const mistake = aclMistake(common);
  if (mistake !== undefined) throw new InitError(`${place()}: ${mistake}`);
  return { place, rules: operations.map((name) => ({ ...common, operation: codeOf(AclOperation, name) })) };
}

function checked<T>(place: Place, path: Path, work: () => T): T {
  try {
    return work();
  } catch (cause) {
    throw new InitError(`${place(...path)}: ${cause instanceof Error ? cause.message : cause}`, { cause });
  }
}
