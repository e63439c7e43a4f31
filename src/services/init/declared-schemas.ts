import type { Cluster } from '../../client/cluster.ts';
import { sourceOf } from '../schema-registry/parser.ts';
import { saveChoice } from '../schema-registry/plain-schemas.ts';
import type { SchemaRegistry } from '../schema-registry/registry.ts';
import { currentChoices, type SavedChoice, type TopicPart } from '../schema-registry/saved-choice.ts';
import type { SchemaFiles } from '../schema-registry/schema-files.ts';
import { updateConfig } from '../schema-registry/settings.ts';
import type { RegistryState } from '../schema-registry/store/state.ts';
import { FormatConflict } from '../schema-registry/topic-format.ts';
import type { DeclaredSchema, InitDeclaration } from './declarations.ts';

export interface DeclaredPlainSchema extends InitDeclaration, TopicPart {
  readonly choice: SavedChoice | SchemaFiles;
}

/**
 * Registers a schema, unless its subject already has or once had this version number; registering a deleted version
 * again would bring it back as the latest version.
 * @param version the 1-based position of the schema among those declared for its subject
 * @param wasApplied whether an earlier start has found the version. A permanent deletion leaves no trace in the registry.
 */
export async function registerIfMissing(
  registry: SchemaRegistry,
  cluster: Cluster,
  schema: DeclaredSchema,
  version: number,
  wasApplied: boolean,
): Promise<'done' | 'different' | 'removed'> {
  const { subject } = schema;
  const state = await registry.store.read(cluster);
  if ((state.versions(subject, true).at(-1)?.version ?? 0) >= version) {
    const isLive = state.versions(subject).some((each) => each.version === version);
    const isSame =
      !isLive || (await registry.registered(state, requestOf(schema)).catch(() => undefined)) !== undefined;
    return isSame ? 'done' : 'different';
  }
  if (wasApplied) return 'removed';

  await register(registry, cluster, schema);
  return 'done';
}

function requestOf({ subject, schemaType, schema, references }: DeclaredSchema) {
  return { subject, schemaType, schema, references, owner: 'init', force: false, normalize: false };
}

async function register(registry: SchemaRegistry, cluster: Cluster, schema: DeclaredSchema): Promise<void> {
  const { subject, compatibility } = schema;
  if (compatibility !== undefined) {
    await registry.store.change(cluster, (current) =>
      current.configs.get(subject)?.compatibilityLevel === undefined
        ? updateConfig(current, subject, { compatibility })
        : { records: [], result: {} },
    );
  }
  await registry.register(cluster, requestOf(schema));
}

/**
 * Registers the declared schemas of a subject after those that a backup has restored. A slice may lack the early
 * versions, which must not become the latest, so only the schemas after the last known one are new.
 */
export async function registerAfterRestore(
  registry: SchemaRegistry,
  cluster: Cluster,
  schema: DeclaredSchema,
  following: readonly DeclaredSchema[],
): Promise<'done'> {
  const state = await registry.store.read(cluster);
  for (const each of [schema, ...following.filter(({ subject }) => subject === schema.subject)]) {
    if ((await registry.registered(state, requestOf(each)).catch(() => undefined)) !== undefined) return 'done';
  }

  await register(registry, cluster, schema);
  return 'done';
}

/**
 * Saves a topic's plain schema, unless it has one, or an earlier start has saved one that was removed since. Resolves
 * with the conflict if the topic's records contradict it.
 */
export async function saveIfMissing(
  registry: SchemaRegistry,
  cluster: Cluster,
  { topic, part, choice }: DeclaredPlainSchema,
  wasApplied: boolean,
): Promise<'done' | 'different' | 'removed' | FormatConflict> {
  const state = await registry.store.read(cluster);
  const saved = (await currentChoices(cluster, state, topic))[part];
  if (saved !== undefined) return isSame(state, saved, choice) ? 'done' : 'different';
  if (wasApplied) return 'removed';

  try {
    await saveChoice(registry, cluster, { topic, part, owner: 'init' }, choice);
    return 'done';
  } catch (failure) {
    if (failure instanceof FormatConflict) return failure;
    throw failure;
  }
}

function isSame(state: RegistryState, saved: SavedChoice, declared: SavedChoice | SchemaFiles): boolean {
  if (declared.framing !== undefined && declared.framing !== saved.framing) return false;
  // The saved name is the full one.
  if (declared.message !== undefined && !`.${saved.message}`.endsWith(`.${declared.message}`)) return false;
  if (!('files' in declared)) return saved.subject === declared.subject && saved.version === declared.version;

  const stored = state.versions(saved.subject).findLast(({ version }) => version === (saved.version ?? version));
  if (stored === undefined) return false;
  const { text, references } = sourceOf(state, stored);
  const texts = new Set([text, ...references.map((each) => each.text)]);
  return declared.files.every((each) => texts.has(each.text));
}
