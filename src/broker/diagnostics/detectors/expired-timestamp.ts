import { suggest } from '../../../common/text/advice.ts';
import { shellCommand } from '../../../common/text/wording.ts';
import { nameOf } from '../libraries.ts';
import { type Detection, type Detector, found, type IncidentOf, incidentsOf } from './detector.ts';

/** Records arrive already older than their topic's retention. A replay of old events may intend that. */
export const expiredTimestamp: Detector = (evidence) =>
  incidentsOf(evidence, 'expired').map((incident) => describe(incident, looksLikeSeconds(incident.timestamp)));

/** Timestamps in seconds have ten digits from the year 2001 to 2286. */
function looksLikeSeconds(timestamp: number): boolean {
  return String(timestamp).length === 10;
}

function describe({ client, topic, timestamp, retentionMs }: IncidentOf<'expired'>, isInSeconds: boolean): Detection {
  const date = new Date(timestamp).toISOString();
  const text =
    `${nameOf(client)} wrote to ${topic} with the timestamp ${timestamp}, which is ${date}. ` +
    `With retention.ms=${retentionMs}, the next retention check can delete such records.`;

  const advice = isInSeconds
    ? 'Send timestamps in milliseconds instead of seconds, or leave them out.'
    : 'Send current timestamps, or give the topic a longer retention.';
  const commands = [suggest('Keep the records', shellCommand`samsa config set topic ${topic} retention.ms=-1`)];
  return found(client, {
    code: 'expired-timestamp',
    status: isInSeconds ? 'warning' : 'note',
    topic,
    text,
    advice,
    commands,
  });
}
