/** The configs that decide whether a broker flushes records before it acknowledges them (ADR 0090). */

export const DURABLE = 'samsa.durable';
export const FLUSH_MESSAGES = 'log.flush.interval.messages';

/**
 * Whether a Samsa broker flushes records before it acknowledges them. Kafka's flush configs only add flushes.
 * @param explicit the configs that the user has set
 */
export function isDurableBroker(explicit: ReadonlyMap<string, string>): boolean {
  return explicit.get(DURABLE)?.trim().toLowerCase() !== 'false' || Number(explicit.get(FLUSH_MESSAGES)) === 1;
}
