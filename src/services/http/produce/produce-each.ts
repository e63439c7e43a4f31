import type { LocalClient } from '../../../client/local/local-client.ts';
import type { Message } from '../../../client/messages.ts';
import type { ProduceOutcome } from '../../../client/produce/delivery.ts';
import type { ProduceOptions } from '../../../client/produce/producer.ts';

/**
 * Produces records that arrived on a stream; one failing record does not affect the others. Returns one entry per
 * record: its result, or an error if the record is invalid or the topic is not writable.
 */
export async function produceEach(
  client: LocalClient,
  topic: string,
  records: readonly (Message | Error)[],
  options?: ProduceOptions,
): Promise<(ProduceOutcome | Error)[]> {
  const messages = records.flatMap((record) => (record instanceof Error ? [] : [record]));
  const outcomes = await client
    .produce(topic, messages, { ...options, failsAlone: true })
    .catch((failure: Error) => failure);
  let next = 0;
  return records.map((record) => {
    if (record instanceof Error) return record;
    return outcomes instanceof Error ? outcomes : outcomes[next++]!;
  });
}
