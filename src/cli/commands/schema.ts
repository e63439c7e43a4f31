/**
 * Implements the `samsa schema` subcommands: list, show, register, check, compatibility, use and delete. Like `produce`
 * and `consume`, they access the schema registry topic directly.
 */
import { DESCRIBE_BROKER_STATUS } from '../../../protocol/samsa/schema/describe-broker-status.ts';
import type { Reference } from '../../client/schemas/schema-content.ts';
import { extensionOf } from '../../common/platform/file-extension.ts';
import { runToEnd } from '../../common/platform/workers/executor.ts';
import { shellCommand } from '../../common/text/wording.ts';
import { RegistryError } from '../../services/schema-registry/errors.ts';
import { reasonsOf } from '../../services/schema-registry/reasons.ts';
import type { SchemaRequest } from '../../services/schema-registry/registry.ts';
import { currentChoices, savedChoice } from '../../services/schema-registry/saved-choice.ts';
import type { SchemaVersion } from '../../services/schema-registry/store/records.ts';
import type { RegistryState } from '../../services/schema-registry/store/state.ts';
import { advising } from '../../services/schema-registry/topic-format.ts';
import { ExitCode } from '../exit-code.ts';
import { readTextArgument, UsageError } from './arguments.ts';
import { type ChangeFlags, showDryRun } from './change-command.ts';
import { isConfirmed } from './confirm.ts';
import { choiceOf, type PlainSchemaFlags, plainChoiceOf, registryOf, TASK_OPTIONS } from './schemas.ts';
import type { Session } from './session.ts';
import { brokerSetting, type ForceFlag, schemasTopicOf } from './system-topics.ts';

const TYPES_BY_EXTENSION: Readonly<Record<string, string>> = { '.avsc': 'AVRO', '.proto': 'PROTOBUF' };

interface RegistryFlags extends ChangeFlags {
  readonly schemasTopic?: string;
}

interface NewSchemaFlags extends RegistryFlags, ForceFlag {
  readonly type?: string;
  readonly reference?: readonly string[];
  readonly normalize?: boolean;
}

export async function listSchemas(session: Session, flags: RegistryFlags): Promise<void> {
  const { state, configIn } = await open(session, flags);
  const subjects = state.subjects().toSorted();
  const rows = subjects.flatMap((subject) =>
    state
      .versions(subject)
      .slice(-1)
      .map(({ version, id, schemaType: type }) => {
        const compatibility = String(configIn(state, subject).compatibilityLevel);
        return { subject, version, id, type, compatibility };
      }),
  );
  session.output.table(rows, ['subject', 'version', 'id', 'type', 'compatibility']);
}

export async function showSchema(session: Session, name: string, flags: RegistryFlags): Promise<void> {
  const { output, stderr } = session;
  const { state, LATEST, versionOf, versionsWithId, withoutAlias } = await open(session, flags);
  const { id: wantedId, subject: wanted = '', version: wantedVersion = LATEST } = choiceOf(name);
  const found: SchemaVersion | undefined =
    wantedId === undefined
      ? versionOf(state, withoutAlias(state, wanted), wantedVersion, false)
      : versionsWithId(state, wantedId)[0];
  if (found === undefined) throw new Error(`there is no schema with ID ${wantedId}`);
  const { subject, version, id, schemaType: type, schema, references } = found;
  const versions = state.versions(subject).map((each) => each.version);
  output.json({ subject, version, id, type, versions, references, schema });
  if (output.isJson) return;
  // Write the details to standard error. Only the schema itself goes to standard output, so that it can be redirected
  // to a file.
  stderr.write(`${subject} version ${version} (versions: ${versions.join(', ')}), ID ${id}, ${type}\n`);
  for (const each of references) stderr.write(`references ${each.name}=${each.subject}@${each.version}\n`);
  await output.raw(`${type === 'PROTOBUF' ? schema.trimEnd() : indented(schema)}\n`);
}

export async function registerSchema(
  session: Session,
  subject: string,
  file: string,
  flags: NewSchemaFlags,
): Promise<void> {
  const { cluster, output } = session;
  if (flags.force !== true) await requireOwnRegistry(session);
  const { registry, state } = await open(session, flags);
  const request = await requestOf(session, state, subject, file, flags);
  const known = await registry.registered(state, request);
  const requireCompatible = async (): Promise<void> => {
    const reasons = reasonsOf(await registry.check(await registry.store.read(cluster), request));
    if (reasons.length === 0) return;
    throw new Error(`the schema is not compatible with ${subject}. ${reasons.join('. ')}. ${adviceFor(subject)}`);
  };
  if (flags.dryRun && known === undefined) await requireCompatible();
  if (flags.dryRun) return showDryRun(session, known === undefined ? [`Add a version to ${subject}`] : []);

  const explain = async (cause: unknown): Promise<never> => {
    if (cause instanceof RegistryError && cause.code === 'INCOMPATIBLE_SCHEMA') await requireCompatible();
    throw cause;
  };
  const { version, id } = known ?? (await registry.register(cluster, request).catch(explain));
  output.json({ subject, version, id, created: known === undefined });
  output.line(
    `${known === undefined ? 'registered' : 'already registered'} as ${subject} version ${version}, ID ${id}`,
  );
}

export async function checkSchema(
  session: Session,
  subject: string,
  file: string,
  flags: NewSchemaFlags,
): Promise<number> {
  const { output } = session;
  const { registry, state, configIn, withoutAlias } = await open(session, flags);
  const reasons = reasonsOf(await registry.check(state, await requestOf(session, state, subject, file, flags)));
  const target = withoutAlias(state, subject);
  const compatibility = String(configIn(state, target).compatibilityLevel);
  const compatible = reasons.length === 0;
  output.json({ subject, compatible, compatibility, reasons });
  if (state.versions(target).length === 0) output.line(`valid; ${subject} has no versions to compare with`);
  else output.line(`${compatible ? 'compatible' : 'not compatible'} with ${subject} (${compatibility})`);
  for (const reason of reasons) output.line(`  ${reason}`);
  if (!compatible) output.line(adviceFor(subject));
  return compatible ? ExitCode.OK : ExitCode.FAILED;
}

function adviceFor(subject: string): string {
  return `Change the schema, or choose another level with: ${shellCommand`samsa schema compatibility ${subject} LEVEL`}`;
}

export async function schemaCompatibility(
  session: Session,
  name: string,
  level: string | undefined,
  flags: RegistryFlags & ForceFlag,
): Promise<void> {
  const { cluster, output } = session;
  // The registry would take an empty name for its global config.
  if (name === '') throw new UsageError('the subject must not be empty');
  const { registry, state, configIn, updateConfig, withoutAlias } = await open(session, flags);
  const subject = withoutAlias(state, name);
  if (level !== undefined) {
    if (flags.force !== true) await requireOwnRegistry(session);
    const update = (now: RegistryState) => updateConfig(now, subject, { compatibility: level.toUpperCase() });
    // Deciding on the records validates the level, and writes nothing.
    if (flags.dryRun && update(state)) return showDryRun(session, [`Set ${subject} to ${level.toUpperCase()}`]);
    await registry.store.change(cluster, update);
  }
  const compatibility = String(configIn(await registry.store.read(cluster), subject).compatibilityLevel);
  output.json({ subject, compatibility });
  output.line(`${subject}: ${compatibility}`);
  if (state.versions(subject).length === 0) {
    output.line(`${subject} has no versions yet. Check its name with: samsa schema list`);
  }
}

interface UseFlags extends RegistryFlags, ForceFlag, Pick<PlainSchemaFlags, 'protoMessage' | 'framing' | 'protoPath'> {
  readonly key?: boolean;
  readonly none?: boolean;
  readonly newFormat?: boolean;
}

/** Shows, saves or removes the schema of a topic's values or keys that have no schema ID. */
export async function useSchema(session: Session, topic: string, name: string | undefined, flags: UseFlags) {
  const { cluster, output, stderr } = session;
  const { none = false, protoMessage, framing, protoPath } = flags;
  const part = flags.key === true ? 'key' : 'value';
  if (none && name !== undefined) throw new UsageError('--none cannot be used with a schema');
  if (name === undefined && (protoMessage ?? framing) !== undefined) {
    throw new UsageError(`--${protoMessage === undefined ? 'framing' : 'proto-message'} needs a schema`);
  }

  const { registry, state, checkChoice, saveChoice } = await open(session, flags);
  const onWarning = (text: string): void => void stderr.write(`samsa: ${text}\n`);
  const options = { ...TASK_OPTIONS, topic, part, isNewFormat: flags.newFormat, onWarning } as const;
  const withAdvice = advising('If the topic is changing its format, add --new-format');
  const save = async (choice: Parameters<typeof saveChoice>[3]) => {
    if (flags.force !== true) await requireOwnRegistry(session);
    return saveChoice(registry, cluster, options, choice).catch(withAdvice);
  };

  let saved = savedChoice(state, topic, part) ?? null;
  if (none && flags.dryRun) return showDryRun(session, saved ? [`Remove the ${part} schema of ${topic}`] : []);
  if (none && saved !== null) saved = await save(null);
  if (name !== undefined) {
    const named = await plainChoiceOf(name, { message: protoMessage, framing }, protoPath);
    const choice = 'files' in named ? named : { ...named, subject: named.subject ?? name };
    // Do not save a schema for a misspelled topic.
    await cluster.topic(topic);
    if (flags.dryRun) {
      await checkChoice(registry, cluster, options, choice).catch(withAdvice);
      return showDryRun(session, [`Use ${name} for the ${part}s of ${topic}`]);
    }
    saved = await save(choice);
  } else if (saved !== null && (await currentChoices(cluster, state, topic))[part] === undefined) {
    onWarning(`${saved.subject} was saved for an earlier topic with this name. To use it again, save it again`);
    saved = null;
  }

  output.json({ topic, part, plainSchema: saved });
  if (saved === null) return output.line(`the ${part}s of ${topic} have no plain schema`);
  const { subject, version, message } = saved;
  const schema = version === undefined ? `the latest version of ${subject}` : `${subject}@${version}`;
  const layout = (saved.framing ?? 'none') === 'none' ? 'without a schema ID' : `with the framing ${saved.framing}`;
  output.line(`the ${part}s of ${topic} use ${message === undefined ? '' : `${message} in `}${schema}, ${layout}`);
}

interface DeleteFlags extends RegistryFlags, ForceFlag {
  readonly permanent?: boolean;
}

export async function deleteSchemas(session: Session, names: readonly string[], flags: DeleteFlags) {
  const { cluster, output } = session;
  const { permanent = false } = flags;
  if (flags.force !== true) await requireOwnRegistry(session);
  const { registry, state, deleteSubject, deleteVersion, versionOf, LATEST } = await open(session, flags);

  // Look up all names first, so that a misspelled one deletes nothing.
  const targets = names.map((name) => {
    const { subject = name, version } = choiceOf(name);
    versionOf(state, subject, version ?? LATEST, permanent);
    return { subject, version };
  });
  const losses = permanent ? ['Records with these schemas can no longer be decoded.'] : [];
  if (flags.dryRun) return showDryRun(session, [`Delete ${names.join(', ')}`], losses);

  const action = `the permanent deletion of ${names.join(', ')}, whose records can then no longer be decoded`;
  if (permanent && flags.yes !== true && !(await isConfirmed(session, action))) return ExitCode.FAILED;

  for (const { subject, version } of targets) {
    const remove = async (isPermanent: boolean): Promise<number[]> => {
      const deleted = await registry.store.change<number | number[]>(cluster, (now) =>
        version === undefined
          ? runToEnd(deleteSubject(now, subject, isPermanent))
          : runToEnd(deleteVersion(now, subject, version, isPermanent)),
      );
      return [deleted].flat();
    };

    // The registry removes only what has been soft-deleted.
    const isLive = state.versions(subject).some((each) => (version ?? each.version) === each.version);
    if (permanent && isLive) await remove(false);
    const versions = await remove(permanent);
    output.json({ subject, versions, permanent });
    output.line(
      `${permanent ? 'permanently ' : ''}deleted ${subject}, ${versions.length > 1 ? 'versions' : 'version'} ${versions.join(', ')}`,
    );
  }
  return ExitCode.OK;
}

async function open({ cluster }: Session, { schemasTopic }: RegistryFlags) {
  const registry = await registryOf(cluster, schemasTopic ?? (await schemasTopicOf(cluster))).load();
  const queries = await import('../../services/schema-registry/load.ts');
  return { ...queries, registry, state: await registry.store.read(cluster) };
}

/**
 * Throws unless Samsa's own schema registry manages the topic. Other registries assign schema IDs independently, so
 * writing to their topic could give two schemas the same ID.
 */
async function requireOwnRegistry({ cluster }: Session): Promise<void> {
  const isSamsa = (await cluster.any()).versionOf(DESCRIBE_BROKER_STATUS[0]) !== undefined;
  const mayReadConfigs = (await brokerSetting(cluster, 'node.id')) !== undefined;
  // Brokers include `schema.registry` in their configs only if it has been set.
  const mode = isSamsa && mayReadConfigs ? ((await brokerSetting(cluster, 'schema.registry')) ?? 'full') : undefined;
  if (mode === 'full') return;
  const why =
    mode === undefined
      ? "the cluster is not Samsa, or you may not read its brokers' configs"
      : `the cluster has schema.registry=${mode}`;
  throw new Error(`${why}. If another schema registry uses the topic, make the change there. Otherwise, add --force`);
}

async function requestOf(
  { stdin }: Session,
  state: RegistryState,
  subject: string,
  file: string,
  { type, reference = [], normalize = false }: NewSchemaFlags,
): Promise<SchemaRequest> {
  const schemaType =
    type?.toUpperCase() ?? TYPES_BY_EXTENSION[extensionOf(file)] ?? state.versions(subject).at(-1)?.schemaType;
  if (schemaType === undefined) throw new UsageError('specify the schema type: --type avro, json or protobuf');
  const schema = await readTextArgument(file, stdin);
  // Reject an empty schema here, because the registry would interpret it as a reference to the latest version.
  if (schema.trim() === '') throw new UsageError(`${file === '-' ? 'standard input' : file} is empty`);
  const references = reference.map(referenceOf);
  return { subject, schemaType, schema, references, normalize, owner: 'cli', force: false };
}

function referenceOf(text: string): Reference {
  const [, name, subject, version] = /^(.+)=(.+)@(\d{1,9})$/.exec(text) ?? [];
  if (name === undefined) throw new UsageError(`--reference ${text} is not of the form NAME=SUBJECT@VERSION`);
  return { name, subject: subject!, version: Number(version) };
}

/**
 * Pretty-prints compact JSON. The text is returned unchanged if parsing would alter it, as happens with 64-bit numbers.
 */
function indented(schema: string): string {
  try {
    const parsed: unknown = JSON.parse(schema);
    return JSON.stringify(parsed) === schema ? JSON.stringify(parsed, null, 2) : schema;
  } catch {
    // The schema is not valid JSON, so print it as it is. Other registries can store Avro schemas that contain
    // comments.
    return schema;
  }
}
