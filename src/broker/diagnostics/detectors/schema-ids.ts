import { partitionName } from '../../../../protocol/topic-partition.ts';
import { nameOf } from '../libraries.ts';
import { type Detector, found, incidentsOf, showRecord } from './detector.ts';

/** A topic has a subject in the schema registry, but receives values that a deserializer cannot look up. */
export const schemaIds: Detector = (evidence) =>
  incidentsOf(evidence, 'value').flatMap((value) => {
    const { client, topic, partition, offset, schemaId } = value;
    const { schemas } = evidence;
    const subject = `${topic}-value`;
    if (!schemas?.subjects.has(subject) || (schemaId !== null && schemas.ids.has(schemaId))) return [];
    const wrote = `${nameOf(client)} wrote offset ${offset} of ${partitionName(value)}`;
    const see = `See the record with: ${showRecord(value, offset)}`;
    return found(client, {
      code: schemaId === null ? 'missing-schema-id' : 'unknown-schema-id',
      status: 'warning',
      topic,
      offset,
      partition,
      text:
        schemaId === null
          ? `${wrote} without a schema ID, although the registry has the subject ${subject}. Deserializers fail on it with "Unknown magic byte".`
          : `${wrote} with schema ID ${schemaId}, which the registry does not have. Deserializers fail on it with "Schema not found".`,
      advice:
        schemaId === null
          ? `Serialize values with a schema registry serializer. ${see}`
          : `Point the serializer at this cluster's registry, and restart it to clear its cached IDs. ${see}`,
    });
  });
