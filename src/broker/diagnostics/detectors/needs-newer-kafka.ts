import { nameOf } from '../libraries.ts';
import { type Detector, found } from './detector.ts';

/** A client needs something that the Kafka release of a test broker lacks. */
export const needsNewerKafka: Detector = ({ unmetNeeds = [] }) =>
  unmetNeeds.map(({ client, groupId, version, lacks, isCertain }) => {
    const missing = lacks.map(({ what, addedIn }) => `${what} (added in Kafka ${addedIn})`).join(' or ');
    const text = isCertain
      ? `${nameOf(client)} needs ${missing}, but this broker acts as Kafka ${version}.`
      : `${nameOf(client)} has found the coordinator of group ${groupId}, but has not joined. It may need ${missing}, ` +
        `but this broker acts as Kafka ${version}.`;
    const advice = `Do without it if production runs Kafka ${version}. Otherwise choose the Kafka version that it runs.`;
    return found(client, { code: 'needs-newer-kafka', status: isCertain ? 'warning' : 'note', groupId, text, advice });
  });
