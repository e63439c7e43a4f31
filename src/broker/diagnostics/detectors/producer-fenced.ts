import { nameOf, termsOf } from '../libraries.ts';
import { type Detection, type Detector, found, type IncidentOf, incidentsOf } from './detector.ts';

/** A transactional producer has used an epoch that is no longer valid. */
export const producerFenced: Detector = (evidence) => incidentsOf(evidence, 'fenced').map(describe);

function describe({ client, transactionalId, by }: IncidentOf<'fenced'>): Detection {
  const config = termsOf(client).transactionalId;
  const cause =
    by === null
      ? `another producer has started with its ${config} ${transactionalId}, or its transaction has timed out`
      : `a second producer, ${nameOf(by)}, has started with the same ${config}, ${transactionalId}`;
  const orTimeout = by === null ? ', and end each transaction before its timeout' : '';
  const text = `${nameOf(client)} was fenced (ProducerFenced), because ${cause}.`;
  const advice = `Give each running instance its own ${config}${orTimeout}.`;
  return found(client, { code: 'producer-fenced', status: 'warning', transactionalId, text, advice });
}
