import { EARLIEST_TIMESTAMP, LATEST_TIMESTAMP } from '../../../protocol/constants.ts';
import type { LocalClient } from '../../client/local/local-client.ts';

/**
 * The offset at which a group resumes in each partition of `starts`: its committed offset, or the given start offset if
 * the committed one is missing or out of range.
 */
export async function groupOffsets(
  client: LocalClient,
  topic: string,
  committed: ReadonlyMap<number, number>,
  starts: ReadonlyMap<number, number>,
): Promise<Map<number, number>> {
  if (starts.size === 0) return new Map();
  const [earliest, latest] = await Promise.all(
    [EARLIEST_TIMESTAMP, LATEST_TIMESTAMP].map((timestamp) => client.listOffsets(topic, [...starts.keys()], timestamp)),
  );
  return new Map(
    [...starts].map(([partition, start]) => {
      const offset = committed.get(partition) ?? -1;
      const isThere = offset >= earliest!.get(partition)! && offset <= latest!.get(partition)!;
      return [partition, isThere ? offset : start];
    }),
  );
}
