import { partitionName, type TopicPartition } from '../../../../protocol/topic-partition.ts';
import type { SchemaEvidence } from '../evidence.ts';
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

/** The positions at which a finding suspects a record of stopping its consumer. */
export function suspectedRecords(findings: readonly Detection[]): (TopicPartition & { readonly offset: number })[] {
  return findings.flatMap(({ code, topic, partition, offset }) => {
    const isStuck = code === 'poison-pill' || code === 'stalled-consumer';
    return isStuck && topic !== null && partition !== null && offset !== null ? [{ topic, partition, offset }] : [];
  });
}

/** Replaces the suspicion of a record if the registry could not find its schema. Skipping would lose a good record. */
export function withMissingSchema(finding: Detection, { schemaUses, schemaIdsNotFound }: SchemaEvidence): Detection {
  const [stuck] = suspectedRecords([finding]);
  if (stuck === undefined) return finding;

  const use = schemaUses.find(
    (each) =>
      partitionName(each) === partitionName(stuck) &&
      each.offset === stuck.offset &&
      schemaIdsNotFound.includes(each.schemaId),
  );
  if (use === undefined) return finding;

  const { stops: _stops, ...subject } = finding;
  const record = use.recordOffset === stuck.offset ? 'That record' : `The record at offset ${use.recordOffset}`;
  const text =
    `Group ${finding.groupId} does not get past offset ${stuck.offset} of ${partitionName(stuck)}. ` +
    `${record} has schema ID ${use.schemaId}, for which this cluster's registry has returned 404 "Schema not found".`;
  const advice =
    'Import the schema under that ID, or point the deserializer at the registry that the producer uses. ' +
    'Then restart the consumer.';
  const commands = [showRecord('See the record', stuck, use.recordOffset)];
  return { ...subject, code: 'unknown-schema-id', status: 'warning', text, advice, commands, action: null };
}
