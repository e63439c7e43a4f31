import { count, shellCommand } from '../../../common/collections/wording.ts';
import { nameOf, termsOf } from '../libraries.ts';
import { type Detector, type Found, found, type IncidentOf, incidentsOf } from './detector.ts';

/** The broker has rejected a batch for good. A producer that ignores its delivery reports never notices. */
export const recordRejected: Detector = (evidence) =>
  incidentsOf(evidence, 'rejected').filter(isPermanent).map(describe);

/** The Java producer splits a batch that is too large, and retries. */
function isPermanent({ client, error, records }: IncidentOf<'rejected'>): boolean {
  return !(error === 'MESSAGE_TOO_LARGE' && records > 1 && client.family === 'java');
}

function describe({ client, topic, error, message, bytes, maxBytes, records }: IncidentOf<'rejected'>): Found {
  const isTooLarge = error === 'MESSAGE_TOO_LARGE' && bytes > maxBytes;
  const what = records === 1 ? 'A record' : `A batch of ${count(records, 'record')}`;
  const why = isTooLarge ? `It has ${bytes} bytes, and max.message.bytes of the topic is ${maxBytes}.` : message;
  const rejected = `${what} that ${nameOf(client)} sent to ${topic} was rejected with ${error}.`;
  const text = `${rejected} ${why}`.trim().replace(/\.?$/, '.');
  let advice = 'Correct the record, and check the result of each send.';
  if (isTooLarge)
    advice = `Send less at once, set ${termsOf(client).compression}, or run: ${shellCommand`samsa config set topic ${topic} max.message.bytes=${2 ** Math.ceil(Math.log2(bytes))}`}`;
  else if (error === 'INVALID_TIMESTAMP')
    advice =
      'Correct the clock that is wrong: a virtual machine, such as Docker Desktop or WSL, can fall behind while it sleeps. If both are right, correct the timestamp, which is in milliseconds.';
  return found(client, { code: 'record-rejected', status: 'warning', topic, text, advice });
}
