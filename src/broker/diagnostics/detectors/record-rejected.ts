import type { Advice } from '../../../../protocol/samsa/advice.ts';
import { WRONG_OFFSETS } from '../../../../protocol/samsa/diagnostics.ts';
import { suggest } from '../../../common/text/advice.ts';
import { count, shellCommand } from '../../../common/text/wording.ts';
import { nameOf, termsOf } from '../libraries.ts';
import { type Detection, type Detector, found, type IncidentOf, incidentsOf } from './detector.ts';

/** The broker has rejected a batch for good. A producer that ignores its delivery reports never notices. */
export const recordRejected: Detector = (evidence) =>
  incidentsOf(evidence, 'rejected').filter(isPermanent).map(describe);

/** The Java producer splits a batch that is too large, and retries. */
function isPermanent({ client, error, records }: IncidentOf<'rejected'>): boolean {
  return !(error === 'MESSAGE_TOO_LARGE' && records > 1 && client.family === 'java');
}

function describe(incident: IncidentOf<'rejected'>): Detection {
  const { client, topic, error, message, bytes, maxBytes, records } = incident;
  const what = records === 1 ? 'A record' : `A batch of ${count(records, 'record')}`;
  const rejected = `${what} that ${nameOf(client)} sent to ${topic} was rejected with ${error}.`;
  const why = isTooLarge(incident)
    ? `It has ${bytes} bytes, and max.message.bytes of the topic is ${maxBytes}.`
    : message;
  const text = `${rejected} ${why}`.trim().replace(/\.?$/, '.');

  return found(client, { code: 'record-rejected', status: 'warning', topic, text, ...adviceFor(incident) });
}

function isTooLarge({ error, bytes, maxBytes }: IncidentOf<'rejected'>): boolean {
  return error === 'MESSAGE_TOO_LARGE' && bytes > maxBytes;
}

function adviceFor(incident: IncidentOf<'rejected'>): Advice {
  const { client, topic, error, message, bytes, records } = incident;
  if (isTooLarge(incident)) {
    const limit = 2 ** Math.ceil(Math.log2(bytes));
    return {
      advice: `Send less at once, set ${termsOf(client).compression}, or allow larger batches in the topic.`,
      commands: [suggest('Raise the limit', shellCommand`samsa config set topic ${topic} max.message.bytes=${limit}`)],
    };
  }
  if (error === 'INVALID_TIMESTAMP') {
    return {
      advice:
        'Correct the clock that is wrong: a virtual machine, such as Docker Desktop or WSL, can fall behind while it ' +
        'sleeps. If both are right, correct the timestamp, which is in milliseconds.',
    };
  }
  if (records > 1 && message.includes(WRONG_OFFSETS)) {
    return {
      advice:
        'The client library numbers the records of a batch incorrectly, so consumers would skip some of them. ' +
        'Configure it to send one record per batch, and report the bug to its maintainers.',
    };
  }
  return { advice: 'Correct the record, and check the result of each send.' };
}
