import type { Finding } from '../../../protocol/samsa/broker-reports.ts';
import { suggest } from '../../common/text/advice.ts';
import { shellCommand } from '../../common/text/wording.ts';
import type { MetadataImage } from '../metadata/image/image.ts';
import { acceptsDeadLetters, ENABLE } from './dead-letters.ts';
import type { ServedGroup } from './share-partitions.ts';

const MAX_FINDINGS = 50;

/** A health finding for each share group whose dead letters cannot be written. */
export function deadLetterFindings(groups: Iterable<ServedGroup>, image: MetadataImage): Finding[] {
  return [...groups].flatMap((group) => findingFor(group, image) ?? []).slice(0, MAX_FINDINGS);
}

function findingFor(group: ServedGroup, image: MetadataImage): Finding | undefined {
  const { deadLetters, deadLetterNameProblem } = group.settings();
  if (deadLetterNameProblem !== undefined) {
    const fate = deadLetters === undefined ? 'skipped without a dead letter' : 'kept, and will hold up later ones,';
    return {
      status: 'problem',
      text: `queue ${group.id} has an illegal dead-letter topic: ${deadLetterNameProblem}`,
      advice: `Its failed jobs are ${fate} until you change errors.deadletterqueue.topic.name.`,
      commands: [],
    };
  }

  const problem = [...group.partitions.values()].find((share) => share.deadLetterProblem)?.deadLetterProblem;
  if (deadLetters === undefined || problem === undefined) return undefined;
  return {
    status: 'problem',
    text: `queue ${group.id} cannot write dead letters to ${deadLetters.topic}: ${problem}`,
    advice:
      'Its failed jobs are kept, and will hold up later ones. The broker retries until the topic accepts them, ' +
      'or the queue has another dead-letter topic.',
    commands: fixesFor(deadLetters.topic, image),
  };
}

function fixesFor(topic: string, image: MetadataImage) {
  if (!image.topicsByName.has(topic)) {
    return [suggest('Create the topic', shellCommand`samsa topic create ${topic} --config ${ENABLE}=true`)];
  }
  if (acceptsDeadLetters(image, topic)) return [];
  return [suggest('Allow dead letters', shellCommand`samsa config set topic ${topic} ${ENABLE}=true`)];
}
