import type { SuggestedCommand } from '../../../protocol/samsa/advice.ts';
import { suggest } from '../../common/text/advice.ts';
import { shellCommand } from '../../common/text/wording.ts';
import type { Lag } from './groups.ts';

/** A topic that a group no longer reads, although it has offsets there. */
export interface LeftOverTopic {
  readonly topic: string;
  readonly offsets: readonly Pick<Lag, 'partition' | 'offset'>[];
  readonly commands: readonly SuggestedCommand[];
}

export function leftOverTopics(groupId: string, partitions: readonly Lag[]): LeftOverTopic[] {
  const byTopic = Map.groupBy(partitions, ({ topic }) => topic);
  return Array.from(byTopic, ([topic, all]) => {
    const deletion = suggest(
      'Unless it will return there, delete them',
      shellCommand`samsa group delete-offsets ${groupId} --topic ${topic}`,
    );
    const offsets = all.map(({ partition, offset }) => ({ partition, offset }));
    return { topic, offsets, commands: [deletion] };
  });
}
