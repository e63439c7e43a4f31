/** Saves a topic's plain schema (ADR 0340). */
import type { Cluster } from '../../client/cluster.ts';
import type { TaskOptions } from '../../common/platform/workers/sandbox.ts';
import { type SchemaParser, sourceOf } from './parser.ts';
import { LATEST, versionOf } from './queries.ts';
import type { SchemaRegistry } from './registry.ts';
import type { SavedChoice } from './saved-choice.ts';
import type { SchemaFiles } from './schema-files.ts';
import { updateConfig } from './settings.ts';
import { type RegistryState, withoutAlias } from './store/state.ts';
import { qualified } from './subjects.ts';
import { plainMessageType } from './tasks.ts';
import type { MessagePart } from './wire.ts';

/** Checks that the schema and its message type exist, and returns the choice with the type's full name. */
export async function checkedChoice(
  parser: SchemaParser,
  state: RegistryState,
  { subject, version, message, framing }: SavedChoice,
): Promise<SavedChoice> {
  const schema = versionOf(state, withoutAlias(state, qualified(subject)), version ?? LATEST, false);
  return {
    subject,
    version,
    message: await parser.run(plainMessageType, { source: sourceOf(state, schema), message, framing }),
    framing,
  };
}

/** Saves a choice, or removes it if it is null. Files are registered first. Resolves with what was saved. */
export async function saveChoice(
  registry: SchemaRegistry,
  cluster: Cluster,
  { topic, part, ...options }: TaskOptions & { readonly topic: string; readonly part: MessagePart },
  given: SavedChoice | SchemaFiles | null,
): Promise<SavedChoice | null> {
  const scope = `${topic}-${part}`;
  const choice = given !== null && 'files' in given ? await register(registry, cluster, scope, given, options) : given;
  const plainSchema =
    choice && (await checkedChoice(registry.parser(options), await registry.store.read(cluster), choice));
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
