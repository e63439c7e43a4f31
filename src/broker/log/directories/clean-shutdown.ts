/**
 * `.kafka_cleanshutdown`: everything in the log dir was flushed by a broker that stopped cleanly. Since Kafka 3.7 the
 * file is JSON with the broker's epoch. Before, it was empty.
 */
export const CLEAN_SHUTDOWN = '.kafka_cleanshutdown';
export const NO_BROKER_EPOCH = -1;

/** The epoch is in it twice, because a damaged one could be taken for that of a newer metadata log. */
export function formatCleanShutdown(brokerEpoch: number): string {
  return JSON.stringify({ version: 0, brokerEpoch, sameBrokerEpoch: brokerEpoch });
}

/** The broker's epoch; −1 if it is unknown. */
export function parseCleanShutdown(text: string): number {
  let content: unknown;
  try {
    content = JSON.parse(text);
  } catch {
    return NO_BROKER_EPOCH;
  }
  if (typeof content !== 'object' || content === null || !('brokerEpoch' in content)) return NO_BROKER_EPOCH;
  const { brokerEpoch } = content;
  if ('sameBrokerEpoch' in content && content.sameBrokerEpoch !== brokerEpoch) return NO_BROKER_EPOCH;
  return typeof brokerEpoch === 'number' ? brokerEpoch : NO_BROKER_EPOCH;
}
