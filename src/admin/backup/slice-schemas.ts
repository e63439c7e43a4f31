/** Chooses the part of a schema registry that the records of a slice need. */
import { readSchemaContent } from '../../client/schemas/schema-content.ts';
import { highestIdsRecord, type SchemaRecord } from '../../client/schemas/schemas-topic.ts';
import type { Entry, RegistrySnapshot } from '../copy/registry-snapshot.ts';
import { topicOfSubject } from '../copy/schema-selection.ts';

/** A schema ID, or a GUID. */
export type SchemaId = number | string;

export interface SchemaUse {
  readonly id: SchemaId;
  /** False if the key or value could as well be a 64-bit integer without a schema. */
  readonly isCertain: boolean;
}

const DEFAULT_CONTEXT = '.';

/**
 * Returns the registry records of the schemas in use, of the topics' plain schemas, of their references, and of
 * their subjects' configs. All other IDs stay reserved, so that none of them is given to another schema.
 */
export function usedSchemas(
  registry: RegistrySnapshot,
  uses: readonly SchemaUse[],
  topics: ReadonlySet<string>,
): SchemaRecord[] {
  const entries = [...registry.entries.values()].filter(({ value, isValid }) => value !== null && isValid);
  const versions = entries.filter(({ schema }) => schema !== undefined);
  const bySubject = Map.groupBy(versions, ({ subject }) => subject);
  const byId = Map.groupBy(versions, ({ schema }): SchemaId => schema!.id);
  const byGuid = Map.groupBy(versions, (entry): SchemaId => contentOf(entry).guid);
  const isOfTopics = ({ subject }: Entry): boolean => topics.has(topicOfSubject(subject ?? '') ?? '');

  const versionsFor = ({ id, isCertain }: SchemaUse): Entry[] => {
    const found = byId.get(id) ?? byGuid.get(id) ?? [];
    // An integer must not bring an unrelated schema into the slice.
    return isCertain ? preferred(found, isOfTopics) : found.filter(isOfTopics);
  };

  const used = new Set(uses.flatMap(versionsFor));
  const use = (subject: string | undefined, version = -1): void => {
    const all = bySubject.get(subject ?? null) ?? [];
    const found =
      version > 0
        ? all.find(({ schema }) => schema!.version === version)
        : all.findLast(({ schema }) => !schema!.isDeleted);
    if (found !== undefined) used.add(found);
  };

  const topicConfigs = new Set(entries.filter((entry) => entry.type === 'CONFIG' && isOfTopics(entry)));
  for (const { value } of topicConfigs) {
    const plainSchema = JSON.parse(value!)?.plainSchema;
    use(plainSchema?.subject, plainSchema?.version);
  }

  // The loop also visits the versions that it adds.
  for (const entry of used) {
    const { references } = contentOf(entry);
    for (const [at, subject] of entry.schema!.referredSubjects.entries()) use(subject, references[at]!.version);
  }

  const subjects = new Set([...used].map(({ subject }) => subject));
  const contexts = new Set([...used].map(({ context }) => context));
  const isKept = (entry: Entry): boolean => {
    const { type, subject, context } = entry;
    // A read-only mode would keep a test from registering its schemas.
    if (type === 'SCHEMA' || type === 'MODE') return used.has(entry);
    return subject === null ? contexts.has(context) : subjects.has(subject) || topicConfigs.has(entry);
  };

  const highestIds = [...registry.highestIds].filter(([name]) => name === DEFAULT_CONTEXT || contexts.has(name));
  return [highestIdsRecord(new Map(highestIds)), ...entries.filter(isKept)];
}

/**
 * Several subjects can have the same ID, and their names may reveal other topics. Returns those of the slice's topics,
 * or else those that are not named after a topic, or else the first.
 */
function preferred(versions: readonly Entry[], isOfTopics: (entry: Entry) => boolean): Entry[] {
  const own = versions.filter(isOfTopics);
  // Each context has its own IDs, and a consumer looks in the default one first.
  const inDefault = versions.filter(({ context }) => context === DEFAULT_CONTEXT);
  if (inDefault.some(isOfTopics) || (inDefault.length === 0 && own.length > 0)) return own;

  const candidates = inDefault.length > 0 ? inDefault : versions;
  const shared = candidates.filter(({ subject }) => topicOfSubject(subject!) === undefined);
  return [...own, ...(shared.length > 0 ? shared : candidates.slice(0, 1))];
}

function contentOf({ value }: Entry) {
  return readSchemaContent(JSON.parse(value!))!;
}
