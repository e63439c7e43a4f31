import { type Clock, SystemClock } from '../../common/platform/clock.ts';
import type { KafkaRelease } from './kafka-release.ts';

/** Loads the tables only for a test that chooses a release. Rejects with `ConfigError` for an unknown version. */
export async function loadRelease(
  version: string | undefined,
  configs: object,
  clock: Clock = new SystemClock(),
): Promise<KafkaRelease | undefined> {
  if (version === undefined) return undefined;
  const { KafkaRelease } = await import('./kafka-release.ts');
  return new KafkaRelease(version, configs, clock);
}
