/** The share group configs that partition leaders apply. */

import { hasQueueConfigs } from '../../../protocol/samsa/queues.ts';
import { invalidTopicName } from '../../../protocol/topic-name.ts';
import { exponentialBackoff } from '../../common/async/retry.ts';
import type { Settings } from '../../common/config/settings.ts';
import { groupDefault, groupNumber } from './group-config.ts';

/**
 * Each redelivery delay is randomly lengthened or shortened by up to this fraction, so that records that failed
 * together are not redelivered together.
 */
const JITTER = 0.2;
const UNIT_MS: Readonly<Record<string, number>> = { D: 86_400_000, H: 3_600_000, M: 60_000, S: 1000 };

export interface ShareGroupSettings {
  /** Whether the group is a queue, rather than a plain share group. */
  readonly isQueue: boolean;
  readonly lockDurationMs: number;
  readonly deliveryCountLimit: number;
  readonly maxRecordLocks: number;
  readonly isReadCommitted: boolean;
  readonly mayRenew: boolean;
  /**
   * Where to start consuming a partition that has no stored offset. A number stands for the `by_duration` strategy, and
   * specifies how many milliseconds in the past to start.
   */
  readonly offsetReset: 'earliest' | 'latest' | number;
  /** The redelivery backoff (KIP-1395). Undefined if disabled. */
  readonly backoff: { readonly firstMs: number; readonly maxMs: number; readonly grows: boolean } | undefined;
  /** The group's dead-letter settings, or undefined if the group has no dead-letter topic (KIP-1191). */
  readonly deadLetters: { readonly topic: string; readonly copiesRecords: boolean } | undefined;
  /**
   * Why no topic can have the stored name of the dead-letter topic, which Kafka 4.4.0 accepts. A plain share group
   * ignores such a name, so that it does not stop. A queue keeps its failed jobs until the name is corrected.
   */
  readonly deadLetterNameProblem: string | undefined;
}

/**
 * @param settings the broker's current settings
 * @param configs the group's validated overrides
 * @param hasDeadLetters whether `share.version` allows dead-letter topics
 */
export function shareGroupSettings(
  settings: Settings,
  configs: ReadonlyMap<string, string>,
  hasDeadLetters: boolean,
): ShareGroupSettings {
  const number = (name: string): number => groupNumber(settings, configs, name);
  const text = (name: string): string => (configs.get(name) ?? groupDefault(settings, name) ?? '').trim();
  const isOn = (name: string): boolean => text(name).toLowerCase() === 'true';
  const reset = text('share.auto.offset.reset');
  const mode = text('share.release.backoff.mode');
  const topic = hasDeadLetters ? text('errors.deadletterqueue.topic.name') : '';
  const deadLetterNameProblem = topic === '' ? undefined : invalidTopicName(topic);
  const isQueue = hasQueueConfigs(configs);
  const deadLetters = { topic, copiesRecords: isOn('errors.deadletterqueue.copy.record.enable') };
  const backoff = {
    firstMs: number('share.release.backoff.ms'),
    maxMs: number('share.release.backoff.max.ms'),
    grows: mode === 'exponential',
  };
  return {
    isQueue,
    lockDurationMs: number('share.record.lock.duration.ms'),
    deliveryCountLimit: number('share.delivery.count.limit'),
    maxRecordLocks: number('share.partition.max.record.locks'),
    isReadCommitted: text('share.isolation.level') === 'read_committed',
    mayRenew: isOn('share.renew.acknowledge.enable'),
    offsetReset: reset === 'earliest' || reset === 'latest' ? reset : durationMs(reset),
    backoff: mode === 'off' ? undefined : backoff,
    deadLetters: topic === '' || (deadLetterNameProblem !== undefined && !isQueue) ? undefined : deadLetters,
    deadLetterNameProblem,
  };
}

/**
 * The delay before a record is redelivered after a failed attempt.
 * @param deliveryCount the number of the failed attempt, starting at 1
 * @param chance a random number in [0, 1)
 */
export function redeliveryDelayMs({ backoff }: ShareGroupSettings, deliveryCount: number, chance: number): number {
  if (backoff === undefined) return 0;
  const { firstMs, maxMs, grows } = backoff;
  if (!grows) return Math.min(firstMs, maxMs);
  const delayMs = exponentialBackoff(firstMs, maxMs, deliveryCount - 1);
  return Math.min(delayMs * (1 - JITTER + 2 * JITTER * chance), maxMs);
}

/** Converts the valid `PnDTnHnMn.nS` in `text` to milliseconds. The format has no months, so `M` means minutes. */
export function durationMs(text: string): number {
  let ms = 0;
  for (const [, amount, unit] of text.toUpperCase().matchAll(/(?<!\d)([\d.]+)([DHMS])/g)) {
    ms += Number(amount) * UNIT_MS[unit!]!;
  }
  return Math.round(ms);
}
