import type { Logger } from '../../common/platform/logging/logger.ts';

/** The maximum number of partitions listed in a log line. */
const MAX_NAMED = 10;

/**
 * Logs a single line for an event that affects several partitions, since a broker start or stop can affect hundreds.
 * @param message receives the partition name, or a count such as "140 partitions"
 */
export function logPartitions(logger: Logger, names: readonly string[], message: (where: string) => string): void {
  const [first] = names;
  if (first === undefined) return;
  const where = names.length === 1 ? first : `${names.length} partitions`;
  logger.info({ partitions: names.slice(0, MAX_NAMED) }, message(where));
}
