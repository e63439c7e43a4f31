import { RECENT_MS } from '../evidence.ts';
import { nameOf, type Sender } from '../libraries.ts';
import { type Detection, type Detector, found, incidentsOf } from './detector.ts';

/** Scripts and test suites also start many producers, but rarely as many as a service under load. */
const NOTE_PER_MINUTE = 10;
const WARNING_PER_MINUTE = 100;

/** An application opens a connection for each record that it sends. */
export const producerPerRecord: Detector = (evidence) =>
  incidentsOf(evidence, 'short-lived').flatMap(({ client, topic, closedMs }) => {
    const { length } = closedMs.filter((atMs) => evidence.nowMs - atMs < RECENT_MS);
    if (length < NOTE_PER_MINUTE || client.family === 'samsa') return [];
    return describe(client, topic, length, length < WARNING_PER_MINUTE ? 'note' : 'warning');
  });

function describe(client: Sender, topic: string, times: number, status: Detection['status']): Detection {
  const text =
    `${nameOf(client)} has connected at least ${times} times within a minute, ` +
    `each time to send a single record to ${topic}.`;
  const advice =
    'Create one producer at startup and share it. ' +
    'A new one costs several round trips, and cannot batch records or keep them in order.';
  return found(client, { code: 'producer-per-record', status, topic, text, advice });
}
