import { nameOf, termsOf } from '../libraries.ts';
import { type Detector, found, incidentsOf } from './detector.ts';

/** A transactional producer has used an epoch that is no longer valid. */
export const producerFenced: Detector = (evidence) =>
  incidentsOf(evidence, 'fenced').map(({ client, transactionalId, by }) => {
    const config = termsOf(client).transactionalId;
    const cause =
      by === null
        ? `another producer has started with its ${config} ${transactionalId}, or its transaction has timed out`
        : `a second producer, ${nameOf(by)}, has started with the same ${config}, ${transactionalId}`;
    return found(client, {
      code: 'producer-fenced',
      status: 'warning',
      transactionalId,
      text: `${nameOf(client)} was fenced (ProducerFenced), because ${cause}.`,
      advice: `Give each running instance its own ${config}${by === null ? ', and end each transaction before its timeout' : ''}.`,
    });
  });
