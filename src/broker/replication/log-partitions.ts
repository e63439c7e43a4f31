import type { Logger } from '../../common/platform/logging/logger.ts';

/** The number of partitions that a line names. */
const MAX_NAMED = 10;

/**
 * Logs the same event of several partitions as one line, because a broker that starts, stops or joins concerns hundreds.
 * @param message gets the partition's name, or "140 partitions"
 */
export function logPartitions(logger: Logger, names: readonly string[], message: (where: string) => string): void {
  const [first] = names;
  if (first === undefined) return;
  const where = names.length === 1 ? first : `${names.length} partitions`;
  logger.info({ partitions: names.slice(0, MAX_NAMED) }, message(where));
}
