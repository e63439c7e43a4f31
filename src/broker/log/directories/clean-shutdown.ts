/**
 * `.kafka_cleanshutdown` marks a log directory that was fully flushed in a clean shutdown. Since Kafka 3.7 the file
 * contains JSON with the broker epoch; earlier versions leave it empty.
 */
export const CLEAN_SHUTDOWN = '.kafka_cleanshutdown';
export const NO_BROKER_EPOCH = -1;

/**
 * Formats the clean shutdown file. The broker epoch is stored twice so that corruption can be detected; a corrupt value
 * could otherwise be mistaken for an epoch from a newer metadata log.
 */
export function formatCleanShutdown(brokerEpoch: number): string {
  return JSON.stringify({ version: 0, brokerEpoch, sameBrokerEpoch: brokerEpoch });
}

/** Returns the broker epoch stored in the clean shutdown marker, or −1 if it is unknown. */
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
