import type { Finding } from '../../../protocol/samsa/broker-reports.ts';
import { suggest } from '../../common/text/advice.ts';
import { shellCommand } from '../../common/text/wording.ts';
import type { MetadataImage } from '../metadata/image/image.ts';
import { acceptsDeadLetters, ENABLE } from './dead-letters.ts';
import type { ServedGroup } from './share-partitions.ts';

const MAX_FINDINGS = 50;

/** A health finding for each share group whose failed records are waiting because their dead letters cannot be written. */
export function deadLetterFindings(groups: Iterable<ServedGroup>, image: MetadataImage): Finding[] {
  const findings: Finding[] = [];
  for (const group of groups) {
    const topic = group.settings().deadLetters?.topic;
    const problem = [...group.partitions.values()].find((share) => share.deadLetterProblem)?.deadLetterProblem;
    if (topic === undefined || problem === undefined) continue;

    findings.push({
      status: 'problem',
      text: `queue ${group.id} cannot write dead letters to ${topic}: ${problem}`,
      advice:
        'Its failed jobs are kept, and will hold up later ones. The broker retries until the topic accepts them, ' +
        'or the queue has another dead-letter topic.',
      commands: fixesFor(topic, image),
    });
    if (findings.length === MAX_FINDINGS) break;
  }
  return findings;
}

function fixesFor(topic: string, image: MetadataImage) {
  if (!image.topicsByName.has(topic)) {
    return [suggest('Create the topic', shellCommand`samsa topic create ${topic} --config ${ENABLE}=true`)];
  }
  if (acceptsDeadLetters(image, topic)) return [];
  return [suggest('Allow dead letters', shellCommand`samsa config set topic ${topic} ${ENABLE}=true`)];
}
