/** Saves a topic's plain schema (ADR 0340). */
import type { Cluster } from '../../client/cluster.ts';
import { ignoring } from '../../client/errors.ts';
import type { TaskOptions } from '../../common/platform/workers/sandbox.ts';
import { sourceOf } from './parser.ts';
import { LATEST, versionOf } from './queries.ts';
import type { SchemaRegistry } from './registry.ts';
import type { SavedChoice, TopicPart } from './saved-choice.ts';
import type { SchemaFiles } from './schema-files.ts';
import { updateConfig } from './settings.ts';
import { sharedFraming } from './shared-framing.ts';
import { withoutAlias } from './store/state.ts';
import { qualified } from './subjects.ts';
import { plainMessageType } from './tasks.ts';

/** Users may save a schema before its topic exists, and without being allowed to read it. */
const unlessUnreadable = ignoring(
  'UNKNOWN_TOPIC_OR_PARTITION',
  'INVALID_TOPIC_EXCEPTION',
  'TOPIC_AUTHORIZATION_FAILED',
);

/**
 * Checks that the schema and its message type exist, and returns the choice with the type's full name. By default, it
 * gets the framing of the topic's records, because their consumers could not read values that are written without it.
 */
export async function completedChoice(
  registry: SchemaRegistry,
  cluster: Cluster,
  { topic, part, ...options }: TaskOptions & TopicPart,
  { subject, version, ...use }: SavedChoice,
): Promise<SavedChoice> {
  const parser = registry.parser(options);
  const state = await registry.store.read(cluster);
  const source = sourceOf(state, versionOf(state, withoutAlias(state, qualified(subject)), version ?? LATEST, false));
  const message = await parser.run(plainMessageType, { source, message: use.message, framing: use.framing });
  const framing =
    use.framing ?? (await sharedFraming(parser, cluster, { topic, part }, { source, message }).catch(unlessUnreadable));
  return { subject, version, message, framing };
}

/** Saves a choice, or removes it if it is null. Files are registered first. Resolves with what was saved. */
export async function saveChoice(
  registry: SchemaRegistry,
  cluster: Cluster,
  options: TaskOptions & TopicPart,
  given: SavedChoice | SchemaFiles | null,
): Promise<SavedChoice | null> {
  const scope = `${options.topic}-${options.part}`;
  const choice = given !== null && 'files' in given ? await register(registry, cluster, scope, given, options) : given;
  const plainSchema = choice && (await completedChoice(registry, cluster, options, choice));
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
  { files, source, message, framing }: SchemaFiles,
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
  return { subject, version: isLatest ? undefined : version, message, framing };
}
