/** Finds the dead letters of an interrupted write, so that a job does not get a second one (ADR 0152). */
import { DEBUGGING_REPLICA_ID, LATEST_TIMESTAMP } from '../../../../protocol/constants.ts';
import { SOURCE_HEADER } from '../../../../protocol/samsa/dead-letters.ts';
import { LIST_OFFSETS } from '../../../../protocol/schema/02-list-offsets.ts';
import { partitionName, type TopicPartition } from '../../../../protocol/topic-partition.ts';
import { type Cluster, isTransientFailure } from '../../../client/cluster.ts';
import { throwIfFailed } from '../../../client/errors.ts';
import { chunksOf, dlqHeader, findLog, headerOf, isStandIn } from '../../../client/share/dead-letter-log.ts';
import { contains, merged, type Range } from '../../../client/share/offset-ranges.ts';
import type { LetterSearch } from '../../share/dead-letters.ts';

const OFFSETS_PER_STEP = 500;
/** Limits on how far the search goes back, past the letters of other partitions and queues. */
const MAX_OFFSETS = 50_000;
const MAX_BYTES = 256 * 1024 ** 2;

/** Resolves with nothing if the broker may not read the topic, because a second letter is better than none. */
export function findWrittenLetters(cluster: Cluster, search: LetterSearch): Promise<number[] | undefined> {
  return searchBackwards(cluster, search).catch((failure: unknown) => {
    if (isTransientFailure(failure)) throw failure;
    return [];
  });
}

/** A share partition writes its letters in rounds, so the search ends at a letter of an earlier round. */
async function searchBackwards(cluster: Cluster, search: LetterSearch) {
  const { queue, target, source, partition, offsets, maxRecordBytes } = search;
  const found: number[] = [];
  const log = await findLog(cluster, queue);
  const bounds = log?.topic === target.topic ? log.bounds[target.partition] : undefined;
  if (log === undefined || bounds === undefined) return found;

  const wanted = merged(offsets.map(({ firstOffset, lastOffset }) => [firstOffset, lastOffset + 1]));
  const logEnd = await logEndOf(cluster, target);
  const start = Math.max(bounds[0], logEnd - MAX_OFFSETS);
  let hasEarlierRound = false;
  for (let end = logEnd, bytes = 0; end > start && bytes < MAX_BYTES && !hasEarlierRound; end -= OFFSETS_PER_STEP) {
    const step: Range = [Math.max(start, end - OFFSETS_PER_STEP), end];
    const ranges = log.bounds.map((_, at) => (at === target.partition ? [step] : []));
    for await (const chunk of chunksOf(cluster, log, ranges, { maxRecordBytes })) {
      if (maxRecordBytes === undefined && chunk.letters.some(isStandIn)) return undefined;
      bytes += chunk.bytes;
      for (const letter of chunk.letters) {
        if (headerOf(letter, SOURCE_HEADER) !== source || dlqHeader(letter, 'partition') !== String(partition)) {
          continue;
        }
        const offset = Number(dlqHeader(letter, 'offset'));
        if (contains(wanted, offset)) found.push(offset);
        else hasEarlierRound = true;
      }
    }
  }
  return found;
}

/** Unlike the high watermark, this includes letters that are still being replicated. Reading those fails until then. */
async function logEndOf(cluster: Cluster, target: TopicPartition): Promise<number> {
  const partitions = [{ partitionIndex: target.partition, timestamp: BigInt(LATEST_TIMESTAMP) }];
  const body = { replicaId: DEBUGGING_REPLICA_ID, topics: [{ name: target.topic, partitions }] };
  const response = (await cluster.toLeaderOf(target, LIST_OFFSETS, body)).topics[0]!.partitions[0]!;
  throwIfFailed(response, partitionName(target));
  return response.offset;
}
