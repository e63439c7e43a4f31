/**
 * Validates the lifecycle of a mirror topic. The topic is created read-only, then mirroring is stopped, and finally the
 * topic is promoted to a writable one. None of these steps can be undone.
 */
import { KafkaError } from '../../../../protocol/errors.ts';
import { isMirrorKey, MIRROR_TOPIC_KEYS, mirrorTopicState } from '../../../common/config/mirror-keys.ts';
import type { Configs } from '../image/image.ts';

/**
 * Throws INVALID_CONFIG if changing a topic's mirror configs from `before` to `after` is not allowed.
 * @param before the current configs, or null for a new topic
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
  // Mirroring cannot resume, because the promotion may already have appended abort markers that the source topic does
  // not have.
  return from.isStopping && !to.isStopping ? 'is being promoted, and cannot resume mirroring' : undefined;
}
