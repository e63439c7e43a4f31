/** A plain schema names the ID of its topic. A copy of the topic has another, so it needs the schema anew (ADR 0340). */
import { isObject } from '../../common/json/json-objects.ts';
import { type Entry, fieldsOf, type RegistrySnapshot } from './registry-snapshot.ts';

/** A setting remembers this many originals, because an earlier backup may be restored again. */
const MAX_EARLIER_IDS = 20;

/** The IDs of the copied topics, by the IDs of their originals. */
export type CopiedTopicIds = ReadonlyMap<string, string>;

/** Returns the settings that have the plain schema of an original, changed so that it belongs to the copy. */
export function settingsForCopies({ entries }: RegistrySnapshot, topicIds: CopiedTopicIds): Entry[] {
  return [...entries.values()].flatMap((entry) => {
    const config = entry.type === 'CONFIG' && entry.isValid ? fieldsOf(entry.value ?? '{}') : {};
    if (!isObject(config.plainSchema)) return [];

    const { topicId: current, earlierTopicIds: earlier } = config.plainSchema;
    const known = [current, earlier].flat().filter((each) => typeof each === 'string');
    const topicId = known.map((each) => topicIds.get(each)).find((each) => each !== undefined);
    if (topicId === undefined || topicId === current) return [];

    const plainSchema = { ...config.plainSchema, topicId, earlierTopicIds: known.slice(0, MAX_EARLIER_IDS) };
    return [{ ...entry, value: JSON.stringify({ ...config, plainSchema }) }];
  });
}
