/**
 * Deletes the remote segments of topics that were deleted or are no longer tiered. They have no leader to do this, so
 * it falls to the broker that leads their `__remote_log_metadata` partition.
 */

import { ConfigResourceType } from '../../../protocol/constants.ts';
import type { TopicIdPartition } from '../../../protocol/topic-partition.ts';
import { sleep } from '../../common/async/sleep.ts';
import type { MetadataImage } from '../metadata/image/image.ts';
import type { RemoteSegment } from './metadata/records.ts';
import type { TierPorts } from './ports.ts';

export interface LeftoversPorts extends Pick<TierPorts, 'clock' | 'config' | 'metadata' | 'deletion'> {
  readonly image: () => MetadataImage;
  /** Resolves when the image has everything that the active controller had committed at the time of the call. */
  readonly catchUpWithController: () => Promise<void>;
}

export async function deleteLeftovers(ports: LeftoversPorts, signal: AbortSignal): Promise<void> {
  const { clock, config, metadata, deletion, image } = ports;
  const segments: RemoteSegment[] = (await metadata.catchUpWithOwn())
    .filter((partition) => isLeftOver(partition, image()))
    .flatMap((partition) => metadata.segmentsOf(partition))
    .filter((segment) => !deletion.isWaiting(segment));
  if (segments.length === 0) return;
  // With stale metadata, a new topic looks deleted. So catch up with the controller first, after waiting long enough
  // for a replaced controller to step down.
  await sleep(clock, 2 * config().controllerQuorumFetchTimeoutMs, signal);
  await ports.catchUpWithController();
  const results = await Promise.allSettled(
    Array.from({ length: MAX_CONCURRENT_DELETIONS }, async () => {
      for (let next = segments.shift(); next !== undefined; next = segments.shift()) {
        if (isLeftOver(next, image())) await deletion.delete(next, signal);
      }
    }),
  );
  for (const result of results) if (result.status === 'rejected') throw result.reason;
}

/** Leaves most deletion slots free for the retention of existing topics. */
const MAX_CONCURRENT_DELETIONS = 4;

function isLeftOver({ topicId }: TopicIdPartition, image: MetadataImage): boolean {
  const topic = image.topicsById.get(topicId);
  if (topic === undefined) return true;
  const configs = image.configs(ConfigResourceType.TOPIC, topic.name);
  const isSet = (key: string): boolean => configs.get(key)?.trim().toLowerCase() === 'true';
  return !isSet('remote.storage.enable') && isSet('remote.log.delete.on.disable');
}
