/** Saves a topic's plain schema (ADR 0340). */
import type { Cluster } from '../../client/cluster.ts';
import type { TaskOptions } from '../../common/platform/workers/sandbox.ts';
import { someOf } from '../../common/text/wording.ts';
import { pack } from './packed.ts';
import { sourceOf } from './parser.ts';
import { LATEST, versionOf } from './queries.ts';
import type { SchemaRegistry } from './registry.ts';
import { currentTopicId, type SavedChoice, type TopicPart } from './saved-choice.ts';
import type { SchemaFiles } from './schema-files.ts';
import { updateConfig } from './settings.ts';
import { type RegistryState, withoutAlias } from './store/state.ts';
import { qualified } from './subjects.ts';
import { fitValues, plainMessageType, type SchemaSource } from './tasks.ts';
import { compareFormat, contrast, FormatConflict, type FormatQuestion } from './topic-format.ts';

interface SaveOptions extends TaskOptions, TopicPart {
  /** Whether to accept a schema that the topic's records contradict, because the topic is changing its format. */
  readonly isNewFormat?: boolean | undefined;
  readonly onWarning?: ((text: string) => void) | undefined;
}

/**
 * Checks a choice, and returns the topic's ID, the full name of the message type, and the framing, by default that of
 * the topic's records. Rejects with `FormatConflict` if they contradict it.
 */
export async function checkChoice(
  registry: SchemaRegistry,
  cluster: Cluster,
  { topic, part, isNewFormat = false, onWarning, ...options }: SaveOptions,
  given: SavedChoice | SchemaFiles,
): Promise<Pick<SavedChoice, 'message' | 'framing' | 'topicId'>> {
  const parser = registry.parser(options);
  const state = await registry.store.read(cluster);
  const source = sourceOfChoice(state, given);
  const message = await parser.run(plainMessageType, { source, message: given.message, framing: given.framing });
  const use = { message, framing: given.framing };
  const topicId = await currentTopicId(cluster, topic);

  const question: FormatQuestion = {
    topic,
    part,
    wanted: { kind: 'plain', schemaType: source.type, framing: given.framing },
    fit: (values) => parser.run(fitValues, { ...use, source, values: pack(values) }),
  };
  const { other, fit } = await compareFormat(cluster, state, question);
  if (other !== undefined && !isNewFormat) {
    throw new FormatConflict(`${contrast(question, other)}, so this schema could not read them`);
  }

  const betterTypes = fit?.betterTypes ?? [];
  const unknown = `the newest ${part}s of ${topic} have fields that ${message} lacks`;
  if (betterTypes.length > 0 && !isNewFormat) throw new FormatConflict(`${unknown}, and fit ${someOf(betterTypes)}`);
  if (fit?.hasUnknownFields) onWarning?.(`${unknown}. Check the message type, and that the schema is up to date`);
  return { message, framing: given.framing ?? fit?.framing, topicId };
}

function sourceOfChoice(state: RegistryState, choice: SavedChoice | SchemaFiles): SchemaSource {
  if ('files' in choice) return choice.source;
  const subject = withoutAlias(state, qualified(choice.subject));
  return sourceOf(state, versionOf(state, subject, choice.version ?? LATEST, false));
}

/** Saves a choice, or removes it if it is null. Files are registered first. Resolves with what was saved. */
export async function saveChoice(
  registry: SchemaRegistry,
  cluster: Cluster,
  options: SaveOptions,
  given: SavedChoice | SchemaFiles | null,
): Promise<SavedChoice | null> {
  const scope = `${options.topic}-${options.part}`;
  let plainSchema: SavedChoice | null = null;
  if (given !== null) {
    const use = await checkChoice(registry, cluster, options, given);
    const { subject, version } = 'files' in given ? await register(registry, cluster, scope, given, options) : given;
    plainSchema = { subject, version, ...use };
  }

  await registry.store.change(cluster, (state) => updateConfig(state, scope, { plainSchema }));
  return plainSchema;
}

/**
 * Registers each file under a subject of the topic's own, such as `orders-value/shop/money.proto`. No serializer uses
 * such a subject, so a file that has nothing in common with its last version harms nobody, and needs no check.
 */
async function register(
  registry: SchemaRegistry,
  cluster: Cluster,
  scope: string,
  { files, source }: SchemaFiles,
  { owner }: TaskOptions,
): Promise<SavedChoice> {
  const versions = new Map<string, { subject: string; version: number }>();
  for (const { name, text, imports } of files) {
    const subject = `${scope}/${name}`;
    const references = imports.map((each) => ({ name: each, ...versions.get(each)! }));
    const content = { schemaType: source.type, schema: text, references };
    const { version } = await registry.register(cluster, { ...content, subject, owner, force: true, normalize: false });
    versions.set(name, { subject, version });
  }

  // Follow later versions of the subject, unless the file has returned to an earlier one.
  const { subject, version } = versions.get(files.at(-1)!.name)!;
  const isLatest = versionOf(await registry.store.read(cluster), subject, LATEST, false).version === version;
  return { subject, version: isLatest ? undefined : version };
}
