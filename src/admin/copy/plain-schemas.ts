/** A plain schema names the ID of its topic. A copy of the topic has another, so it needs the schema anew (ADR 0340). */
import { isObject } from '../../common/json/json-objects.ts';
import { type Entry, fieldsOf, type RegistrySnapshot } from './registry-snapshot.ts';

/** A setting remembers this many originals, because an earlier backup may be restored again. */
const MAX_EARLIER_IDS = 20;

/** The IDs of the copied topics, by the IDs of their originals. */
export type CopiedTopicIds = ReadonlyMap<string, string>;

/** Returns the settings that have the plain schema of an original, changed so that it belongs to the copy. */
export function settingsForCopies(registry: RegistrySnapshot, topicIds: CopiedTopicIds): Entry[] {
  return settingsOfOriginals(registry, topicIds).flatMap(({ entry, config, saved, known, topicId }) => {
    if (topicId === saved.topicId) return [];
    const plainSchema = { ...saved, topicId, earlierTopicIds: known.slice(0, MAX_EARLIER_IDS) };
    return [{ ...entry, value: JSON.stringify({ ...config, plainSchema }) }];
  });
}

/** Adds the topics that the originals were copied from. A cluster that gets its topic back has a setting for that one. */
export function withEarlierIds(source: RegistrySnapshot, topicIds: CopiedTopicIds): CopiedTopicIds {
  const settings = settingsOfOriginals(source, topicIds);
  return new Map([...settings.flatMap(({ known, topicId }) => known.map((id) => [id, topicId] as const)), ...topicIds]);
}

function settingsOfOriginals({ entries }: RegistrySnapshot, topicIds: CopiedTopicIds) {
  return [...entries.values()].flatMap((entry) => {
    const config = entry.type === 'CONFIG' && entry.isValid ? fieldsOf(entry.value ?? '{}') : {};
    const saved = config.plainSchema;
    if (!isObject(saved)) return [];

    const known = [saved.topicId, saved.earlierTopicIds].flat().filter((each) => typeof each === 'string');
    const topicId = known.map((each) => topicIds.get(each)).find((each) => each !== undefined);
    return topicId === undefined ? [] : [{ entry, config, saved, known, topicId }];
  });
}
