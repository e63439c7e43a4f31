import { shellCommand } from '../../../common/collections/wording.ts';
import { nameOf } from '../libraries.ts';
import { type Detector, type Found, found, type IncidentOf, incidentsOf } from './detector.ts';

/** Records arrive already older than their topic's retention. A replay of old events may intend that. */
export const expiredTimestamp: Detector = (evidence) =>
  // Timestamps in seconds have ten digits from the year 2001 to 2286.
  incidentsOf(evidence, 'expired').map((incident) => describe(incident, String(incident.timestamp).length === 10));

function describe({ client, topic, timestamp, retentionMs }: IncidentOf<'expired'>, isInSeconds: boolean): Found {
  const text = `${nameOf(client)} wrote to ${topic} with the timestamp ${timestamp}, which is ${new Date(timestamp).toISOString()}. With retention.ms=${retentionMs}, the next retention check can delete such records.`;
  const fixUnit = isInSeconds ? 'Send timestamps in milliseconds instead of seconds, or leave them out. ' : '';
  const advice = `${fixUnit}To keep the records, run: ${shellCommand`samsa config set topic ${topic} retention.ms=-1`}`;
  return found(client, { code: 'expired-timestamp', status: isInSeconds ? 'warning' : 'note', topic, text, advice });
}
