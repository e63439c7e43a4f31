/** The configs of a share group that the leaders of its partitions act on. */

import { exponentialBackoff } from '../../common/async/retry.ts';
import type { Settings } from '../../common/config/settings.ts';
import { groupDefault, groupNumber } from './group-config.ts';

/** Each delay varies by this part in both directions, so that records that failed together do not return together. */
const JITTER = 0.2;
const UNIT_MS: Readonly<Record<string, number>> = { D: 86_400_000, H: 3_600_000, M: 60_000, S: 1000 };

export interface ShareGroupSettings {
  readonly lockDurationMs: number;
  readonly deliveryCountLimit: number;
  readonly maxRecordLocks: number;
  readonly isReadCommitted: boolean;
  readonly mayRenew: boolean;
  /** Where a partition without a stored offset begins. A number is the age of the first record in milliseconds. */
  readonly offsetReset: 'earliest' | 'latest' | number;
  /** The delay before a record is delivered again (KIP-1395). Undefined if there is none. */
  readonly backoff: { readonly firstMs: number; readonly maxMs: number; readonly grows: boolean } | undefined;
  /** Undefined if the group has no dead-letter topic (KIP-1191). */
  readonly deadLetters: { readonly topic: string; readonly copiesRecords: boolean } | undefined;
}

/**
 * @param settings the broker's current ones
 * @param configs those that are set for the group, and were validated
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
  const backoff = {
    firstMs: number('share.release.backoff.ms'),
    maxMs: number('share.release.backoff.max.ms'),
    grows: mode === 'exponential',
  };
  return {
    lockDurationMs: number('share.record.lock.duration.ms'),
    deliveryCountLimit: number('share.delivery.count.limit'),
    maxRecordLocks: number('share.partition.max.record.locks'),
    isReadCommitted: text('share.isolation.level') === 'read_committed',
    mayRenew: isOn('share.renew.acknowledge.enable'),
    offsetReset: reset === 'earliest' || reset === 'latest' ? reset : durationMs(reset),
    backoff: mode === 'off' ? undefined : backoff,
    deadLetters: topic === '' ? undefined : { topic, copiesRecords: isOn('errors.deadletterqueue.copy.record.enable') },
  };
}

/**
 * How long a record waits after a failed delivery.
 * @param deliveryCount that of the failed delivery, from 1 on
 * @param chance in [0, 1)
 */
export function redeliveryDelayMs({ backoff }: ShareGroupSettings, deliveryCount: number, chance: number): number {
  if (backoff === undefined) return 0;
  const { firstMs, maxMs, grows } = backoff;
  if (!grows) return Math.min(firstMs, maxMs);
  const delayMs = exponentialBackoff(firstMs, maxMs, deliveryCount - 1);
  return Math.min(delayMs * (1 - JITTER + 2 * JITTER * chance), maxMs);
}

/** Of a valid `by_duration:PnDTnHnMn.nS`. It has no months, so `M` means minutes. */
function durationMs(reset: string): number {
  let ms = 0;
  for (const [, amount, unit] of reset.toUpperCase().matchAll(/(\d+\.?\d*)([DHMS])/g)) {
    ms += Number(amount) * UNIT_MS[unit!]!;
  }
  return Math.round(ms);
}
