import { shellCommand } from '../../../common/collections/wording.ts';
import { nameOf } from '../libraries.ts';
import { type Detector, found, incidentsOf } from './detector.ts';

/** Records arrive already older than their topic's retention. A replay of old events may intend that. */
export const expiredTimestamp: Detector = (evidence) =>
  incidentsOf(evidence, 'expired').map(({ client, topic, timestamp, retentionMs }) => {
    // In seconds, ten digits are the years 2001 to 2286.
    const isInSeconds = String(timestamp).length === 10;
    return found(client, {
      code: 'expired-timestamp',
      status: isInSeconds ? 'warning' : 'note',
      topic,
      text: `${nameOf(client)} wrote to ${topic} with the timestamp ${timestamp}, which is ${new Date(timestamp).toISOString()}. With retention.ms=${retentionMs}, the next retention check can delete such records.`,
      advice: `${isInSeconds ? 'Send timestamps in milliseconds instead of seconds, or leave them out. ' : ''}To keep the records, run: ${shellCommand`samsa config set topic ${topic} retention.ms=-1`}`,
    });
  });
