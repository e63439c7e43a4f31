import { nameOf } from '../libraries.ts';
import { type Detector, found, incidentsOf } from './detector.ts';

/** A deployment or a test suite also starts many producers, but then stops. */
const MIN_PRODUCERS = 1000;

/** An application keeps creating idempotent producers, each of which brokers must remember. */
export const shortLivedProducers: Detector = (evidence) =>
  incidentsOf(evidence, 'producers').flatMap(({ client, count }) => {
    if (count < MIN_PRODUCERS || client.family === 'samsa') return [];
    const text = `${nameOf(client)} keeps creating producers: ${count} so far, without a pause of a minute.`;
    const advice =
      'Create one producer at startup and share it; in a serverless function, create it outside the handler. ' +
      'Brokers remember each producer for at least 15 minutes, and make new ones wait once that memory is full.';
    return found(client, { code: 'short-lived-producers', status: 'warning', text, advice });
  });
