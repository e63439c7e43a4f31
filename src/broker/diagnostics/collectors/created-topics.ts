import { ErrorCode } from '../../../../protocol/errors.ts';
import type { CREATE_TOPICS } from '../../../../protocol/schema/19-create-topics.ts';
import type { ExchangeOf } from '../../dispatch/observation.ts';
import { recent } from './recent.ts';

const MAX_TOPICS = 10_000;

/** The names of explicitly created topics. Such a name is no typo, so it is kept even if its topic is deleted. */
export class CreatedTopics {
  readonly names = recent<string, true>(MAX_TOPICS);

  completed({ response }: ExchangeOf<typeof CREATE_TOPICS>): void {
    for (const { name, errorCode } of response?.topics ?? []) {
      const exists = !errorCode || errorCode === ErrorCode.TOPIC_ALREADY_EXISTS;
      if (name && exists) this.names.set(name, true);
    }
  }
}
