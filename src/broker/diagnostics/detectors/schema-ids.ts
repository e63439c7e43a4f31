import { partitionName } from '../../../../protocol/topic-partition.ts';
import { nameOf } from '../libraries.ts';
import { type Detection, type Detector, found, type IncidentOf, incidentsOf, showRecord } from './detector.ts';

/** A topic has a subject in the schema registry, but receives values that a deserializer cannot look up. */
export const schemaIds: Detector = (evidence) =>
  incidentsOf(evidence, 'value')
    .filter(({ topic }) => evidence.schemas?.subjects.has(`${topic}-value`))
    .filter(({ schemaId }) => schemaId === null || !evidence.schemas?.ids.has(schemaId))
    .map(describe);

function describe(value: IncidentOf<'value'>): Detection {
  const { client, topic, partition, offset, schemaId } = value;
  const wrote = `${nameOf(client)} wrote offset ${offset} of ${partitionName(value)}`;
  const record = { topic, partition, offset, commands: [showRecord('See the record', value, offset)] };

  if (schemaId === null) {
    const text =
      `${wrote} without a schema ID, although the registry has the subject ${topic}-value. ` +
      'Deserializers fail on it with "Unknown magic byte".';
    const advice = 'Serialize values with a schema registry serializer.';
    return found(client, { code: 'missing-schema-id', status: 'warning', ...record, text, advice });
  }

  const text =
    `${wrote} with schema ID ${schemaId}, which the registry does not have. ` +
    'Deserializers fail on it with "Schema not found".';
  const advice = "Point the serializer at this cluster's registry, and restart it to clear its cached IDs.";
  return found(client, { code: 'unknown-schema-id', status: 'warning', ...record, text, advice });
}
