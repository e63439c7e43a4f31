/** The life cycle of a mirror topic: created read-only, then stopping, then promoted. No step can be undone. */
import { KafkaError } from '../../../../protocol/errors.ts';
import { isMirrorKey, MIRROR_TOPIC_KEYS, mirrorTopicState } from '../../../common/config/mirror-keys.ts';
import type { Configs } from '../image/image.ts';

/**
 * Throws INVALID_CONFIG unless a topic's mirror configs may change in this way.
 * @param before null for a new topic
 */
export function checkMirrorTransition(topic: string, before: Configs | null, after: Configs): void {
  const fault = transitionFault(before, after);
  if (fault !== undefined) throw new KafkaError('INVALID_CONFIG', `topic ${topic} ${fault}`);
}

function transitionFault(before: Configs | null, after: Configs): string | undefined {
  const [from, to] = [before && mirrorTopicState(before), mirrorTopicState(after)];
  if (to === null) {
    if (from?.isStopping === false)
      return `is mirrored by ${from.mirror}; use \`samsa mirror promote\` to make it writable`;
    const stray = [...after.keys()].find(isMirrorKey);
    return stray && `cannot have ${stray} without ${MIRROR_TOPIC_KEYS.name}`;
  }
  if (before === null) return undefined;
  if (from === null) return 'already exists; only a new topic can be a mirror topic';
  if (from.mirror !== to.mirror || from.source !== to.source) return 'cannot change its mirror or its source';
  // The topic's partitions may already end with abort markers that the source does not have.
  return from.isStopping && !to.isStopping ? 'is being promoted, and cannot resume mirroring' : undefined;
}
